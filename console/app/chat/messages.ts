// The words of the customer's chat.

import en from "../../l10n/en/chat.ftl";
import zh from "../../l10n/zh/chat.ftl";
import { messages } from "../lib/language";

export const t = messages({ en, zh });

/** A problem's type in words. The server's own text is English, and is not shown. */
export function reasonText(type?: string): string {
  const id = `failure-${type?.split("/").pop()}`;
  return t(t.has(id) ? id : "failure-other");
}
