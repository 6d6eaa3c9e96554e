// What a conversation's items say about the customer's current contact.

import type { Item } from "../transcript/item";

export type Stage = "none" | "bot" | "waiting" | "serving" | "ended";

const STAGES: Record<string, Stage> = { began: "bot", queued: "waiting", assigned: "serving", transferred: "waiting", ended: "ended" };

export const lastOf = (items: Item[], ...kinds: string[]): Item | undefined => items.findLast((item) => kinds.includes(item.kind));

/** Whether the customer ended a chat that stays open for its answer, and nobody has written since. */
export const isLeftOpen = (items: Item[]): boolean => lastOf(items, "customer_ended_chat", "customer", "agent", "ended")?.kind === "customer_ended_chat";
/** Whether the next message has a reader although the chat has ended: it was left open, or an agent has replied in a ticket since. */
export const isContinued = (items: Item[]): boolean => isLeftOpen(items) || (stageOf(items) === "ended" && lastOf(items, "ended", "agent")?.kind === "agent");
export const stageOf = (items: Item[]): Stage => (isLeftOpen(items) ? "ended" : (STAGES[lastOf(items, ...Object.keys(STAGES))?.kind ?? ""] ?? "none"));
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
