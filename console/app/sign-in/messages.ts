// The sign-in page's messages.

import en from "../../l10n/en/sign-in.ftl";
import zh from "../../l10n/zh/sign-in.ftl";
import { common } from "../lib/common";
import { messages } from "../lib/language";

export const t = messages({ en, zh }, common);
