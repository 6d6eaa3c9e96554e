// The shell's messages.

import en from "../../l10n/en/shell.ftl";
import zh from "../../l10n/zh/shell.ftl";
import { common } from "../lib/common";
import { messages } from "../lib/language";

export const t = messages({ en, zh }, common);
