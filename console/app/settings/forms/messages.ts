// Messages of the editor of guided forms.

import en from "../../../l10n/en/guided-forms.ftl";
import zh from "../../../l10n/zh/guided-forms.ftl";
import { messages } from "../../lib/language";
import { t as resources } from "../resources/messages";

export const t = messages({ en, zh }, resources);
