// The node's lists, read again when it says that they have changed.

import { computed, effect, signal, untracked } from "@preact/signals";
import { ok, type Schemas } from "../../api/client";
import { desk, staff } from "../../api/session";
import { fromRow } from "../../transcript/rows";
import { sendFrame } from "../state/outbox";
import { updateListed } from "../state/preview";
import { isInboxShown } from "../state/screen";
import { about, alerts, chats, claimed, frames, isRestored, knownName, rememberName } from "../state/store";
import { deskTenant, leadMay } from "./access";
import { channelOfAccount, learnAccounts, learnChannel, loadChannels } from "./channels";
import { clearFilters, filters } from "./filters";
import { type Entry, fullId } from "./model";
import { forgetPreviews, previewOf, senderOf } from "./previews";
import { summarise } from "./summary";

const PAGE = 200;
const ROWS_MAX = 2_000;
const SETTLE_MS = 150;
const RETRY_MS = 5_000;
/** The node does not announce changes of everybody's conversations, or those far down the unassigned list. */
const POLL_MS = 10_000;

interface Loaded {
  entries: Entry[];
  total: number;
  /** Whether the node has more. */
  isCut: boolean;
}

/** One list. Reads never overlap, and a change during one causes another. */
class Source {
  readonly loaded = signal<Loaded | undefined>(undefined);
  readonly hasFailed = signal(false);
  private timer?: number;
  private isReading = false;
  private isOutdated = false;
  private turn = 0;

  constructor(private readonly read: () => Promise<Loaded>) {}

  get entries(): Entry[] {
    return this.loaded.value?.entries ?? [];
  }

  refresh(afterMs = SETTLE_MS): void {
    if (this.isReading) this.isOutdated = true;
    else this.timer ??= setTimeout(() => this.run(), afterMs);
  }

  reset(): void {
    clearTimeout(this.timer);
    Object.assign(this, { timer: undefined, isReading: false, isOutdated: false, turn: this.turn + 1 });
    this.loaded.value = undefined;
    this.hasFailed.value = false;
  }

  private async run(): Promise<void> {
    Object.assign(this, { timer: undefined, isReading: true, isOutdated: false });
    const { turn } = this;
    const loaded = await this.read().catch(() => undefined);
    if (turn !== this.turn) return;
    this.isReading = false;
    this.hasFailed.value = !loaded;
    if (!loaded) return this.refresh(RETRY_MS);
    this.loaded.value = loaded;
    if (this.isOutdated) this.refresh();
  }
}

async function readOwn(list: "mine" | "unassigned", isCountEnough = false): Promise<Loaded> {
  const entries: Entry[] = [];
  for (let after: string | undefined; ; ) {
    const page = await ok(desk.GET("/v1/desk/conversations", { params: { query: { list, after, max: isCountEnough ? 1 : PAGE } } }));
    if (isCountEnough) return { entries: [], total: page.total, isCut: page.truncated };
    entries.push(...page.conversations.map(({ conversation, contact, queue, assignment, n, ...row }) => ({
      conversation, contact, queue, assignment, n, account: String(row.account), status: assignment.status,
      at: row.last_event_at_ms, waitingSince: row.waiting_since_ms, agent: assignment.assignee, isMine: list === "mine",
    })));
    after = page.next ?? undefined;
    if (!after || entries.length >= ROWS_MAX) return { entries, total: page.total, isCut: page.truncated || !!after };
  }
}

async function readEverybody(): Promise<Loaded> {
  const entries: Entry[] = [];
  for (let after: string | undefined; ; ) {
    const page = await ok(staff.GET("/v1/tenants/{tenant}/conversations", { params: { path: deskTenant(), query: { state: "open", after, max: PAGE } } }));
    entries.push(...page.conversations.flatMap(({ conversation, contact: open, account, n, last_event_at_ms: at }) => !open ? [] : [{
      conversation, n, at, account: String(account), contact: open.contact, queue: open.queue, assignment: open.assignment,
      status: open.assignment?.status ?? "waiting", waitingSince: open.waiting_since_ms, isOverdue: open.overdue,
      agent: open.state === "offered" ? null : (open.seat ?? open.assignment?.assignee),
    }]));
    after = page.next ?? undefined;
    if (!after || entries.length >= ROWS_MAX) return { entries, total: entries.length, isCut: !!after };
  }
}

function endedEntry(past: Schemas["PastContact"]): Entry {
  const summary = summarise((past.items ?? []).map(fromRow));
  previewOf(past.conversation).value = { ...summary, name: summary.name || past.sender || undefined };
  learnChannel(past.account, past.channel);
  const { conversation, contact, queue, account } = past;
  return { conversation, contact, queue, account, status: "ended", n: summary.n, at: past.ended_ms ?? past.began_ms, isMine: true };
}

/** The newest contacts that the agent has ended. The history's search finds older ones. */
async function readEnded(): Promise<Loaded> {
  const contacts: Schemas["PastContact"][] = [];
  let after: string | undefined;
  for (let pages = 0; pages < 3 && (!pages || after); pages++) {
    const page = await ok(desk.GET("/v1/desk/contacts", { params: { query: { after } } }));
    contacts.push(...page.contacts);
    after = page.next ?? undefined;
  }
  const newest = contacts.filter((one, at) => one.ended_ms && contacts.findIndex((other) => other.conversation === one.conversation) === at);
  return { entries: newest.map(endedEntry), total: newest.length, isCut: !!after };
}

export const showsEverybody = (): boolean => filters.list.value === "all" && leadMay("read_floor");
export const showsEnded = (): boolean => filters.list.value === "mine" && filters.status.value === "ended";
const showsUnassigned = (): boolean => filters.list.value !== "mine" && !showsEverybody();

export const sources = {
  mine: new Source(() => readOwn("mine")),
  unassigned: new Source(() => readOwn("unassigned", !showsUnassigned())),
  everybody: new Source(readEverybody),
  ended: new Source(readEnded),
};

/** The lists that the chosen tab is made of. The agent's own entries come first, because they say what the agent may do. */
export function shownSources(): Source[] {
  if (showsEnded()) return [sources.ended];
  if (filters.list.value === "all") return [sources.mine, showsEverybody() ? sources.everybody : sources.unassigned];
  return [sources[filters.list.value]];
}

export function refreshLists(): void {
  for (const source of new Set([sources.mine, sources.unassigned, ...untracked(shownSources)])) source.refresh();
}

export const listedOf = (entry: Entry) => ({
  conversation: entry.conversation, contact: entry.contact, queue: entry.queue, assignment: entry.assignment, n: entry.n,
  channel: channelOfAccount(entry.account), name: previewOf(entry.conversation).peek()?.name,
});

/** Conversations that have woken and wait for this agent to have room. */
export const wokenCount = computed(() => sources.mine.entries.filter(({ status }) => status === "reserved").length);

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

/** A woken e-mail thread comes without an offer, which would have named its sender. */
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
  const entries = new Map([sources.mine, ...shownSources()].flatMap((source) => source.entries).reverse().map((entry) => [entry.conversation, entry]));
  const open = chats.value;
  untracked(() => {
    for (const chat of open) {
      const entry = entries.get(fullId(chat.conversation));
      // The lists may still hold the conversation's previous contact.
      if (!entry || (chat.contact && chat.contact !== entry.contact)) continue;
      learnChannel(entry.account, about(chat).channel);
      updateListed([listedOf(entry)]);
    }
    learnAccounts([...entries.values()].map(({ account }) => account));
  });
}

function followTab(): (() => void) | undefined {
  if (!isRestored.value || !isInboxShown.value) return;
  const shown = shownSources();
  for (const source of shown) source.refresh(0);
  if (filters.list.value === "mine") return;
  const timer = setInterval(() => document.hidden || shown.at(-1)?.refresh(0), POLL_MS);
  return () => clearInterval(timer);
}

/** Returns the function that stops it and forgets the lists. */
export function startLists(): () => void {
  const watch = (): unknown => sendFrame({ type: "watch_lists" });
  const stops = [
    frames.on((frame) => {
      if (frame.type === "welcome") watch();
      else if (frame.type === "list_changed") sources[frame.list].refresh();
      else if (frame.type === "assignment") sources.mine.refresh();
      else if (frame.type === "assigned" || frame.type === "released") refreshLists();
    }),
    effect(followTab),
    effect(shareEntries),
    announceWoken(),
    nameSenders(),
  ];
  watch();
  loadChannels();
  return () => {
    for (const stop of stops) stop();
    for (const source of Object.values(sources)) source.reset();
    forgetPreviews();
    clearFilters();
  };
}
