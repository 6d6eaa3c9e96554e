// Messages of the Settings frame and of the form parts.

import en from "../../../l10n/en/form.ftl";
import zh from "../../../l10n/zh/form.ftl";
import { common } from "../../lib/common";
import { messages } from "../../lib/language";

export const t = messages({ en, zh }, common);
