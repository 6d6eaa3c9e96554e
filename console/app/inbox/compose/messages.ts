// The messages of this folder.

import en from "../../../l10n/en/compose.ftl";
import zh from "../../../l10n/zh/compose.ftl";
import { reasonIn } from "./reason";
import { common } from "../../lib/common";
import { messages } from "../../lib/language";

export const t = messages({ en, zh }, common);
export const reason = reasonIn(t);
