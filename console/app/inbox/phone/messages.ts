// The messages of this folder.

import en from "../../../l10n/en/phone.ftl";
import zh from "../../../l10n/zh/phone.ftl";
import { reasonIn } from "../compose/reason";
import { common } from "../../lib/common";
import { messages } from "../../lib/language";

export const t = messages({ en, zh }, common);
export const reason = reasonIn(t);
