// The messages of this folder.

import en from "../../../l10n/en/mail.ftl";
import zh from "../../../l10n/zh/mail.ftl";
import { reasonIn } from "../compose/reason";
import { common } from "../../lib/common";
import { messages } from "../../lib/language";

export const t = messages({ en, zh }, common);
export const reason = reasonIn(t);
