// The chosen tab, filters and search, and the ticked rows.

import { batch, signal } from "@preact/signals";
import { tabStore } from "../../lib/storage";
import type { ListName, StatusFilter } from "./model";

const KEPT = "desk.list";

export const filters = {
  list: signal<ListName>((["unassigned", "all", "mentions"] as const).find((one) => one === tabStore.get(KEPT)) ?? "mine"),
  status: signal<StatusFilter>("open"),
  channel: signal(""),
  queue: signal(""),
  search: signal(""),
};

/** Keys of rows. */
export const ticked = signal<ReadonlySet<string>>(new Set());

export const isFiltered = (): boolean => filters.status.value !== "open" || Boolean(filters.channel.value || filters.queue.value || filters.search.value.trim());

export function chooseList(list: ListName): void {
  tabStore.set(KEPT, list === "mine" ? null : list);
  batch(() => {
    filters.list.value = list;
    filters.status.value = "open";
    ticked.value = new Set();
  });
}

export function clearFilters(): void {
  batch(() => {
    filters.status.value = "open";
    filters.channel.value = filters.queue.value = filters.search.value = "";
  });
}

export function tick(keys: string[], isOn: boolean): void {
  const next = new Set(ticked.peek());
  for (const key of keys) next[isOn ? "add" : "delete"](key);
  ticked.value = next;
}
