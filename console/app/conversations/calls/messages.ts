// The messages of the Calls page.

import en from "../../../l10n/en/calls.ftl";
import zh from "../../../l10n/zh/calls.ftl";
import { common } from "../../lib/common";
import { messages } from "../../lib/language";

export const t = messages({ en, zh }, common);
