// Puts a conversation's items into the order and the form in which staff read them.

import type { Item } from "./item";

/** A message that was overtaken by no more than this is shown where it was written. */
const WINDOW_MS = 2000;

/** Waking has an item of its own, so the queueing that follows it is left out. */
function withoutRequeueing(items: Item[]): Item[] {
  let isWoken = false;
  return items.filter(({ kind }) => {
    if (["woken", "began", "assigned", "transferred"].includes(kind)) isWoken = kind === "woken";
    return !(isWoken && kind === "queued");
  });
}

/** Providers may deliver messages out of order. The log keeps them as they came, with a `late` item before each delayed one. */
export function asWritten(all: Item[]): Item[] {
  const items = withoutRequeueing(all);
  const isNear = (item: Item): boolean => item.kind === "late" && (item.late_ms ?? 0) <= WINDOW_MS;
  if (!items.some(isNear)) return items;
  const shown: Item[] = [];
  let [behind, newest] = [0, 0];
  const isYounger = (item?: Item): boolean => item?.kind === "late" || (item?.kind === "customer" && item.at > newest - behind);
  for (const item of items) {
    let at = shown.length;
    if (item.kind === "late") {
      behind = item.late_ms ?? 0;
      if (isNear(item)) continue;
    } else if (item.kind === "customer") {
      if (behind === 0) newest = item.at;
      while (behind > 0 && behind <= WINDOW_MS && isYounger(shown[at - 1])) at -= 1;
      behind = 0;
    }
    shown.splice(at, 0, item);
  }
  return shown;
}

/** By message number: `sent`, `in_doubt`, or why it was not delivered. */
export function deliveries(items: Item[]): Map<number, string> {
  const states = new Map<number, string>();
  for (const kind of ["in_doubt", "sent", "undelivered"]) {
    for (const item of items) if (item.kind === kind && item.of) states.set(item.of, kind === "undelivered" ? (item.why ?? "refused") : kind);
  }
  return states;
}

/** Gives each `mail` item its `text`, which the log has in the next item, and its delivery as `why` (`waiting` at first). */
export function withMails(items: Item[]): Item[] {
  const states = deliveries(items);
  const hasText = (at: number): boolean =>
    items[at]?.kind === "mail" && (items[at].seat ? ["agent", "to_third_party"] : ["customer", "from_third_party"]).includes(items[at + 1]?.kind);
  return items.flatMap((item, at) => {
    if (item.kind === "sent" || hasText(at - 1)) return [];
    if (item.kind !== "mail") return item;
    const body = hasText(at) ? items[at + 1] : undefined;
    return { ...item, why: states.get(item.n) ?? "waiting", text: body ? body.text : "", isThirdParty: body?.kind.endsWith("third_party") };
  });
}
