// The messages of this folder.

import en from "../../../l10n/en/cards.ftl";
import zh from "../../../l10n/zh/cards.ftl";
import { messages } from "../../lib/language";
import { t as compose } from "../compose/messages";

export const t = messages({ en, zh }, compose);
