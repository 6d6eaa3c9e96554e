// The messages of this folder.

import en from "../../l10n/en/campaigns.ftl";
import zh from "../../l10n/zh/campaigns.ftl";
import { messages } from "../lib/language";
import { visibleName } from "../lib/text";
import { terms } from "../ui/names";

export const t = messages({ en, zh }, terms);

/** A code's name, or the code itself if it has none, as with a newer server. */
export const word = (prefix: string, code: string): string => (t.has(`${prefix}-${code}`) ? t(`${prefix}-${code}`) : visibleName(code));
