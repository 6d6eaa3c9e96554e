// The inbox's messages.

import en from "../../../l10n/en/inbox.ftl";
import zh from "../../../l10n/zh/inbox.ftl";
import { common } from "../../lib/common";
import { language, messages } from "../../lib/language";
import { visibleName } from "../../lib/text";
import type { Choice } from "./types";

export const t = messages({ en, zh }, common);

/** Why something failed, from the problem's type. The node's own text is English, and is not shown. */
export function whyText(type?: string): string {
  const id = `failure-${type?.split("/").pop()}`;
  return t(t.has(id) ? id : "failure-other");
}

/** A choice's label: the policy's, else the built-in one for its code, else the code. */
export function labelOf(choice: Choice, group: "pause" | "decline" | "wrap"): string {
  const id = `${group}-${choice.code}`;
  return visibleName(choice[language.value] || (t.has(id) ? t(id) : choice.code));
}
