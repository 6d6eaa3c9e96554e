// The inbox's list pane.

import { useComputed } from "@preact/signals";
import { AlarmClock, AtSign, CheckCheck, Inbox, ListChecks, Search, SearchX } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { Button } from "../../ui/button";
import { Empty, Loading, Notice } from "../../ui/feedback";
import { openHistory } from "../panel/history";
import { useCommands } from "../state/commands";
import { focusOn, isPhone, selected, showList, stepThrough } from "../state/screen";
import { isRestored, presence } from "../state/store";
import { leadMay } from "./access";
import { chooseList, clearFilters, filters, isFiltered } from "./filters";
import { FIRST_ROW, LISTS, ListTabs, Overdue, SearchField, Toolbar } from "./header";
import { ChangeDialog } from "./menu";
import { t } from "./messages";
import { hasStatus, showsChat } from "./model";
import { isIndexing, openRow, shownRows, startSearch, tabRows } from "./rows";
import { Scroller } from "./scroller";
import { showsEnded, shownSources } from "./sources";
import "./list.css";

function step(by: 1 | -1): void {
  const rows = shownRows.peek();
  const at = rows.findIndex((row) => showsChat(row, selected.peek()));
  const next = rows.at(at < 0 ? Math.min(by, 0) : (at + by) % rows.length);
  if (next) openRow(next);
}

function Nothing(): VNode {
  const list = filters.list.value;
  if (isFiltered()) {
    return <Empty icon={SearchX} title={t("no-match")}><Button small id="list-clear" onClick={clearFilters}>{t("clear-filters")}</Button></Empty>;
  }
  if (list === "mine") return <Empty icon={Inbox} title={t("chats-none")}>{t(presence.value === "ready" ? "chats-none-ready" : "chats-none-lead")}</Empty>;
  return <Empty icon={list === "mentions" ? AtSign : CheckCheck} title={t(`none-${list}`)}>{t(`none-${list}-lead`)}</Empty>;
}

/** What stands below the rows: why there are none, or what the list leaves out. */
function Footer(): VNode {
  const [shown, text] = [shownSources(), filters.search.value.trim()];
  const isEmpty = useComputed(() => shownRows.value.length === 0).value;
  const snoozed = useComputed(() => tabRows.value.filter((row) => !hasStatus(row, "open") && hasStatus(row, "snoozed")).length).value;
  const hasFailed = shown.some((source) => source.hasFailed.value);
  // A list that was only counted has a total and no entries.
  const isLoading = !isRestored.value || shown.some(({ loaded }) => !loaded.value || (loaded.value.total > 0 && !loaded.value.entries.length));
  const isCut = shown.some((source) => source.loaded.value?.isCut);
  return (
    <div class="list-footer">
      {hasFailed ? <Notice>{t("load-failed")}</Notice> : isEmpty && (isLoading ? <Loading /> : <Nothing />)}
      {snoozed > 0 && filters.list.value !== "mentions" && filters.status.value === "open" && !text && (
        <Button small kind="quiet" id="list-snoozed" icon={AlarmClock} onClick={() => (filters.status.value = "snoozed")}>{t("snoozed-count", { count: snoozed })}</Button>
      )}
      {isCut && !showsEnded() && <p class="hint">{t("list-cut")}</p>}
      {isIndexing(text) && <p class="hint">{t("index-behind")}</p>}
      {(text || showsEnded()) && <Button small kind="quiet" id="list-history" icon={Search} onClick={() => openHistory("", text)}>{t("search-history")}</Button>}
      {filters.list.value === "all" && !leadMay("read_floor") && !isEmpty && <p class="hint">{t("all-own")}</p>}
    </div>
  );
}

function goTo(selector: string): void {
  if (isPhone.peek()) showList();
  focusOn(selector);
}

export function ListPane(): VNode {
  useLayoutEffect(() => {
    const stopSearch = startSearch();
    stepThrough.value = step;
    return () => {
      stepThrough.value = null;
      stopSearch();
    };
  }, []);
  useCommands(() => [
    { label: t("search-hint"), keys: "Alt K", icon: Search, run: () => goTo("#list-search") },
    { label: t("go-to-list"), keys: "Alt L", icon: ListChecks, run: () => goTo(shownRows.peek().length ? FIRST_ROW : ".list-tabs [aria-pressed=true]") },
    ...LISTS.map((list) => list !== filters.list.peek() && { label: t("show-list", { list: t(`list-${list}`) }), icon: Inbox, run: () => chooseList(list) }),
  ]);
  return (
    <>
      <nav class="inbox-list" id="inbox-list" aria-label={t("chats")}>
        <div class="list-top"><SearchField /><Overdue /></div>
        <ListTabs />
        <Toolbar />
        <Scroller><Footer /></Scroller>
      </nav>
      <ChangeDialog />
    </>
  );
}
