// The messages of the Conversations section.

import en from "../../l10n/en/conversations.ftl";
import zh from "../../l10n/zh/conversations.ftl";
import { common } from "../lib/common";
import { messages } from "../lib/language";
import { visibleName } from "../lib/text";

export const t = messages({ en, zh }, common);

/** A code's name, or the code itself if it has none, as with a newer server. */
export const named = (prefix: string, code: string): string => (t.has(`${prefix}-${code}`) ? t(`${prefix}-${code}`) : visibleName(code));
