// What a row shows of a conversation's items.

import { itemText } from "../../lib/text";
import type { Item } from "../../transcript/item";

type Entry = Pick<Item, "n" | "kind" | "ai" | "text" | "file" | "erased" | "event" | "profile" | "tags" | "task" | "isMerged" | "isThirdParty" | "seat">;

type Author = "customer" | "agent" | "note" | "third_party";

export interface Summary {
  /** The last item that was read. */
  n: number;
  name?: string;
  email?: string;
  reference?: string;
  last?: { from: Author; text: string; isFile: boolean };
  /** The row as it was after the customer's last message. A handover goes back to it. */
  asked?: Pick<Summary, "last" | "unanswered">;
  /** The customer's messages since the last reply. */
  unanswered: number;
  tags: string[];
  kind?: "email" | "voice";
}

const PREVIEW_CHARACTERS = 120;

function authorOf(item: Entry): Author | undefined {
  if (item.isMerged) return item.isThirdParty ? undefined : item.seat ? "agent" : "customer";
  if (item.kind === "from_third_party") return "third_party";
  if (item.kind === "whisper") return item.ai ? undefined : "note";
  return item.kind === "customer" ? "customer" : item.kind === "agent" ? "agent" : undefined;
}

/** Continues `before` with later items. */
export function summarise(items: Entry[], before: Summary = { n: 0, unanswered: 0, tags: [] }): Summary {
  const summary = { ...before };
  for (const item of items) {
    if (!item.isMerged) summary.n = item.n;
    if (item.kind === "profile") Object.assign(summary, { name: item.profile?.name || summary.name, email: item.profile?.email });
    else if (item.kind === "tags") summary.tags = item.tags ?? [];
    else if (item.kind === "task" || item.kind === "began") summary.reference = item.task?.reference ?? undefined;
    else if (item.kind === "mail") summary.kind ??= summary.last ? undefined : "email";
    else if (item.event === "started" || item.event === "dialled") {
      summary.kind ??= summary.last ? undefined : "voice";
      summary.name ||= item.text?.split("\n").reverse().join(" ").trim();
    }
    const from = authorOf(item);
    if (item.kind === "began" || from === "agent") summary.unanswered = 0;
    if (from === "customer") summary.unanswered += 1;
    if (from && item.erased) summary.last = undefined;
    else if (from && (item.text || item.file)) {
      summary.last = { from, isFile: !item.text, text: (itemText(item) || item.file?.name || "").slice(0, PREVIEW_CHARACTERS).replace(/[\ud800-\udbff]$/, "") };
    }
    if (from === "customer") summary.asked = { last: summary.last, unanswered: summary.unanswered };
    else if (item.kind === "began") summary.asked = undefined;
    else if (item.kind === "handed_over") Object.assign(summary, summary.asked);
  }
  return summary;
}
