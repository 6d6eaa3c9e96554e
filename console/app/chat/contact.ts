// What a conversation's items say about the customer's current contact.

import type { Item } from "../transcript/item";

export type Stage = "none" | "bot" | "waiting" | "serving" | "ended";

const STAGES: Record<string, Stage> = { began: "bot", queued: "waiting", assigned: "serving", transferred: "waiting", ended: "ended" };

export const lastOf = (items: Item[], ...kinds: string[]): Item | undefined => items.findLast((item) => kinds.includes(item.kind));
export const stageOf = (items: Item[]): Stage => STAGES[lastOf(items, ...Object.keys(STAGES))?.kind ?? ""] ?? "none";
export const isReply = (item: Item): boolean => item.kind === "agent" || item.kind === "ai";

/** The items as a customer reads them. */
export function forCustomer(items: Item[]): Item[] {
  const shown: Item[] = [];
  let holder: Item | undefined;
  for (const item of items) {
    // Waking queues a conversation again, which is no news unless somebody else takes it.
    const isKept = holder?.kind === "assigned" && !holder.ai && (item.kind === "queued" || (item.kind === "assigned" && item.seat === holder.seat));
    if (["began", "assigned", "transferred"].includes(item.kind)) holder = item;
    if (isKept) continue;
    // A refusal is logged before the message that it answers.
    const before = shown.at(-1);
    const isAnswered = item.kind === "customer" && before?.exit === "refused" && before.at === item.at;
    shown.splice(shown.length - (isAnswered ? 1 : 0), 0, item);
  }
  return shown;
}
