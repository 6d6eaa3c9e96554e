// The node's lists, read again when it says that they have changed.

import { computed, effect, untracked } from "@preact/signals";
import { ok, type Schemas } from "../../api/client";
import { desk, staff, DESK_CONTACTS_PAGE } from "../../api/session";
import { sendFrame } from "../state/outbox";
import { updateListed } from "../state/preview";
import { isInboxShown } from "../state/screen";
import { alerts, chats, claimed, frames, isRestored, knownName, rememberName } from "../state/store";
import { deskTenant, leadMay } from "./access";
import { channelOfAccount, loadChannels } from "./channels";
import { endedEntry, listedEntry, tenantEntry } from "./entries";
import { clearFilters, filters } from "./filters";
import { mentionSource, startMentions, unreadMentions } from "./mentions";
import { type Entry, fullId } from "./model";
import { senderOf } from "./reads";
import { forgetSummaries, type Loaded, readPages, Source } from "./source";

const PAGE = 200;
/** The node does not announce changes of colleagues' conversations, or those far down the unassigned list. */
const POLL_MS = { unassigned: 20_000, all: 10_000, mentions: 10_000 };

function readOwn(list: "mine" | "unassigned" | "all"): Promise<Loaded> {
  return readPages(async (cursor, summaries_since) => {
    const page = await ok(desk.GET("/v1/desk/conversations", { params: { query: { list, cursor, summaries_since, limit: PAGE } } }));
    return { entries: page.conversations.map((row) => listedEntry(row, list === "mine")), next: page.next_cursor, total: page.total, isCut: page.truncated };
  });
}

async function countUnassigned(): Promise<Loaded> {
  const page = await ok(desk.GET("/v1/desk/conversations", { params: { query: { list: "unassigned", limit: 1 } } }));
  return { entries: [], total: page.total, isCut: page.truncated };
}

function readTenant(): Promise<Loaded> {
  return readPages(async (cursor, summaries_since) => {
    const query = { state: "open", cursor, summaries_since, limit: PAGE } as const;
    const page = await ok(staff.GET("/v1/tenants/{tenant}/conversations", { params: { path: deskTenant(), query } }));
    return { entries: page.conversations.flatMap(tenantEntry), next: page.next_cursor };
  }, leadMay("read_transcripts"));
}

/** The newest contacts that the agent has ended. The history's search finds older ones. */
async function readEnded(): Promise<Loaded> {
  const contacts: Schemas["PastContact"][] = [];
  let cursor: string | undefined;
  for (let pages = 0; pages < 3 && (!pages || cursor); pages++) {
    const page = await ok(desk.GET("/v1/desk/contacts", { params: { query: { cursor, limit: DESK_CONTACTS_PAGE } } }));
    contacts.push(...page.contacts);
    cursor = page.next_cursor ?? undefined;
  }
  const newest = contacts.filter((one, at) => one.ended_ms && contacts.findIndex((other) => other.conversation === one.conversation) === at);
  return { entries: newest.map(endedEntry), total: newest.length, isCut: !!cursor };
}

export const showsEverybody = (): boolean => filters.list.value === "all" && leadMay("read_floor");
export const showsEnded = (): boolean => filters.list.value === "mine" && filters.status.value === "ended";

export const sources = {
  mine: new Source(() => readOwn("mine")),
  unassigned: new Source(() => (filters.list.peek() === "unassigned" ? readOwn("unassigned") : countUnassigned())),
  all: new Source(() => (leadMay("read_floor") ? readTenant() : readOwn("all"))),
  mentions: mentionSource,
  ended: new Source(readEnded),
};

/** The lists that the chosen tab is made of. The agent's own entries come first, because they say what the agent may do. */
export function shownSources(): Source[] {
  if (showsEnded()) return [sources.ended];
  if (filters.list.value === "all") return [sources.mine, sources.all];
  return [sources[filters.list.value]];
}

export function refreshLists(): void {
  for (const source of new Set([sources.mine, sources.unassigned, ...untracked(shownSources)])) source.refresh();
}

export const listedOf = (entry: Entry) => ({
  conversation: entry.conversation, contact: entry.contact, queue: entry.queue, assignment: entry.assignment, n: entry.n,
  channel: entry.channel ?? channelOfAccount(entry.account), name: entry.summary?.name, hasTeamAccess: entry.hasTeamAccess,
});

/** Conversations that have woken and wait for this agent to have room, and those with an unread mention. */
export const awaitingCount = computed(() => sources.mine.entries.filter(({ status }) => status === "reserved").length + unreadMentions.value.size);

/** A conversation that has woken and waits for this agent has no chat yet, so only the list can announce it. */
function announceWoken(): () => void {
  let before: Set<string> | undefined;
  return effect(() => {
    if (!sources.mine.loaded.value) return;
    const woken = new Set(sources.mine.entries.filter(({ status }) => status === "reserved").map(({ contact }) => contact));
    if (before && [...woken].some((contact) => !before?.has(contact))) untracked(() => alerts.emit("message"));
    before = woken;
  });
}

/** After a reload an e-mail thread has no offer to name its sender, and in a live queue no row either. */
function nameSenders(): () => void {
  const asked = new WeakSet();
  return effect(() => {
    for (const chat of claimed.value) {
      if (asked.has(chat) || knownName(chat) || !chat.items.value.some(({ kind }) => kind === "mail")) continue;
      asked.add(chat);
      senderOf(fullId(chat.conversation)).then((name) => rememberName(chat.conversation, name ?? ""));
    }
  });
}

function shareEntries(): void {
  const entries = new Map([sources.mine, ...shownSources(), sources.mentions].flatMap((source) => source.entries).reverse().map((entry) => [entry.conversation, entry]));
  const open = chats.value;
  untracked(() => {
    for (const chat of open) {
      const entry = entries.get(fullId(chat.conversation));
      // The lists may still hold the conversation's previous contact.
      if (!entry?.contact || (chat.contact && chat.contact !== entry.contact)) continue;
      updateListed([listedOf(entry)]);
    }
  });
}

function followTab(): (() => void) | undefined {
  if (!isRestored.value || !isInboxShown.value) return;
  const shown = shownSources();
  for (const source of shown) source.refresh(0);
  const list = filters.list.value;
  if (list === "mine") return;
  const polled = shown[shown.length - 1];
  let ticks = 0;
  // A long list takes several requests, so it is read less often.
  const isDue = (): boolean => ++ticks % Math.ceil((polled.entries.length + 1) / (2 * PAGE)) === 0;
  const timer = setInterval(() => !document.hidden && isDue() && polled.refresh(0), POLL_MS[list]);
  return () => clearInterval(timer);
}

/** Returns the function that stops it and forgets the lists. */
export function startLists(): () => void {
  const watch = (): unknown => sendFrame({ type: "watch_lists" });
  const stops = [
    frames.on((frame) => {
      if (frame.type === "welcome") watch();
      // A mention is announced as a change of "mine".
      else if (frame.type === "list_changed") for (const source of frame.list === "mine" ? [sources.mine, sources.mentions] : [sources.unassigned]) source.refresh();
      else if (frame.type === "assignment") sources.mine.refresh();
      else if (frame.type === "assigned" || frame.type === "released") refreshLists();
    }),
    effect(followTab),
    effect(shareEntries),
    announceWoken(),
    nameSenders(),
    startMentions(),
  ];
  watch();
  loadChannels();
  return () => {
    for (const stop of stops) stop();
    for (const source of Object.values(sources)) source.reset();
    forgetSummaries();
    clearFilters();
  };
}
