// How long a contact has waited for an agent, from its transcript.

import type { Item } from "../../transcript/item";

/** The sum of the current contact's finished waits, without time in service or snoozed. None if it has not finished any. */
export function queueTime(items: Pick<Item, "kind" | "at" | "isMerged">[]): number | undefined {
  const own = items.filter((item) => !item.isMerged);
  let [total, since]: (number | undefined)[] = [];
  for (const { kind, at } of own.slice(own.findLastIndex((item) => item.kind === "began") + 1)) {
    if (kind === "queued" || kind === "woken") since ??= at;
    else if (since !== undefined && ["assigned", "pending", "ended"].includes(kind)) [total, since] = [(total ?? 0) + at - since, undefined];
  }
  return total;
}
