// Above the rows: the search, the three tabs, and the filters or the bar for ticked rows.

import { type Signal, useComputed } from "@preact/signals";
import { AtSign, ChevronDown, Search, TriangleAlert, X } from "lucide-preact";
import type { VNode } from "preact";
import { isComposing } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { MenuButton } from "../../ui/overlay";
import { goToOverdue } from "../state/actions";
import { closeDialog, focusOn } from "../state/screen";
import { claimed, queueName, riskOf } from "../state/store";
import { progress } from "./changes";
import { chooseList, filters, tick, ticked } from "./filters";
import { unreadMentions } from "./mentions";
import { actionsFor } from "./menu";
import { t } from "./messages";
import { hasStatus, type ListName, STATUS_FILTERS, statusOf } from "./model";
import { channelLabel, channelOf, mineRows, openRow, queueOf, shownRows, tabRows, tickedRows } from "./rows";
import { sources } from "./sources";

export const LISTS: ListName[] = ["mine", "unassigned", "all", "mentions"];
export const FIRST_ROW = '.inbox-list a.row[tabindex="0"]';

export function SearchField(): VNode {
  function onKeyDown(event: KeyboardEvent): void {
    if (isComposing(event) || event.altKey || !["Enter", "Escape", "ArrowDown"].includes(event.key)) return;
    // Enter and Esc here never answer an offer.
    event.preventDefault();
    const [first] = shownRows.peek();
    if (event.key === "ArrowDown") focusOn(FIRST_ROW);
    else if (event.key === "Enter") void (first && filters.search.peek() && openRow(first));
    else if (filters.search.peek()) filters.search.value = "";
    else closeDialog();
  }
  return (
    <div class="list-search" role="search">
      <Search size={15} aria-hidden />
      <input id="list-search" type="search" autocomplete="off" maxlength={64} value={filters.search.value} aria-label={t("search-hint")}
        placeholder={t("search")} onInput={(event) => (filters.search.value = event.currentTarget.value)} onKeyDown={onKeyDown} />
    </div>
  );
}

export function Overdue(): VNode | null {
  const late = useComputed(() => claimed.value.filter((chat) => riskOf(chat) === "breach").length).value;
  return late ? <Button small class="late" icon={TriangleAlert} title="Alt J" onClick={goToOverdue}>{t("overdue", { count: late })}</Button> : null;
}

const short = (total: number): string => (total > 999 ? "999+" : String(total));

export function ListTabs(): VNode {
  const mine = useComputed(() => mineRows.value.filter((row) => hasStatus(row, "open") && statusOf(row) !== "ended").length).value;
  const waiting = sources.unassigned.loaded.value;
  const counts = { mine: short(mine), unassigned: waiting && short(waiting.total), all: "", mentions: unreadMentions.value.size || "" };
  return (
    <div class="list-tabs" role="group" aria-label={t("lists")}>
      {LISTS.map((list) => (
        <button type="button" key={list} data-list={list} title={list === "mentions" ? t("list-mentions") : undefined}
          aria-pressed={filters.list.value === list} onClick={() => chooseList(list)}>
          {list === "mentions" ? <AtSign size={16} role="img" aria-label={t("list-mentions")} /> : t(`list-${list}`)}
          {(counts[list] || list === "unassigned") && <small>{counts[list]}</small>}
        </button>
      ))}
    </div>
  );
}

function Filter<Value extends string>({ name, value, options }: { name: string; value: Signal<Value>; options: [Value, string][] }): VNode {
  return (
    <select id={`list-${name}`} aria-label={t(`filter-${name}`)} value={value.value} data-set={value.value !== options[0][0] || undefined}
      onChange={(event) => (value.value = event.currentTarget.value as Value)}>
      {options.map(([one, label]) => <option key={one} value={one}>{label}</option>)}
    </select>
  );
}

function Filters(): VNode {
  const list = filters.list.value;
  // As text, so that the fields are redrawn only when their choices change.
  const present = useComputed(() => JSON.stringify([channelOf, queueOf].map((of) => [...new Set(tabRows.value.map(of))].sort()))).value;
  const [channels, queues] = JSON.parse(present) as string[][];
  function choices(names: string[], chosen: string, any: string, label: (name: string) => string): [string, string][] {
    return [["", t(any)], ...[...new Set([...names, chosen])].filter(Boolean).map((name): [string, string] => [name, label(name)])];
  }
  const statuses = STATUS_FILTERS.filter((one) => one !== "ended" || list === "mine");
  return (
    <div class="list-filters">
      {(list === "mine" || list === "all") && <Filter name="status" value={filters.status} options={statuses.map((one) => [one, t(`show-${one}`)])} />}
      <Filter name="channel" value={filters.channel} options={choices(channels, filters.channel.value, "any-channel", channelLabel)} />
      <Filter name="queue" value={filters.queue} options={choices(queues, filters.queue.value, "any-queue", queueName)} />
    </div>
  );
}

function TickedBar(): VNode {
  const [rows, shown] = [tickedRows.value, shownRows.value];
  const isAll = rows.length === shown.length;
  const actions = actionsFor(rows);
  function clear(): void {
    ticked.value = new Set();
    focusOn(FIRST_ROW);
  }
  return (
    <div class="list-ticked" id="list-ticked" role="group" aria-label={t("ticked", { count: rows.length })}>
      <input type="checkbox" id="list-tick-all" aria-label={t("tick-all")} checked={isAll} indeterminate={!isAll}
        onChange={() => (isAll ? clear() : tick(shown.map(({ key }) => key), true))} />
      <span class="grow ellipsis" role="status">{t("ticked", { count: rows.length })}</span>
      <MenuButton small id="list-actions" placement="bottom-end" disabled={!actions.length} items={actions}>{t("actions")}<ChevronDown size={14} aria-hidden /></MenuButton>
      <IconButton small id="list-untick" icon={X} label={t("untick")} onClick={clear} />
    </div>
  );
}

/** All three have one height, so the rows do not move. */
export function Toolbar(): VNode {
  const running = progress.value;
  if (!running || running.of < 2) return tickedRows.value.length ? <TickedBar /> : <Filters />;
  return (
    <div class="list-ticked">
      <progress class="grow" max={running.of} value={running.done} aria-label={t("changing")} />
      <span>{running.done} / {running.of}</span>
      <Button small id="list-stop" onClick={running.stop}>{t("stop")}</Button>
    </div>
  );
}
