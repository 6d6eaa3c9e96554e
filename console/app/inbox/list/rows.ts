// The rows of the chosen tab, and what each says of its conversation.

import { computed, effect, type ReadonlySignal, signal, untracked } from "@preact/signals";
import { ok } from "../../api/client";
import { desk, staff } from "../../api/session";
import { visibleName } from "../../lib/text";
import { threadItems } from "../mail/thread";
import type { Chat } from "../state/chat";
import { openConversation } from "../state/preview";
import { select } from "../state/screen";
import { about, knownName, nameOf, ownChats, queueName, rememberName } from "../state/store";
import { deskTenant, leadMay } from "./access";
import { channelOfAccount, kindOfChannel } from "./channels";
import { filters, ticked } from "./filters";
import { t } from "./messages";
import { type Entry, folded, fullId, hasStatus, hasWords, inOrder, joinRows, type Row } from "./model";
import { listedOf, showsEnded, showsEverybody, shownSources, sources } from "./sources";
import { summarise, type Summary } from "./summary";

const SEARCH_AFTER_MS = 400;

const chatSummaries = new WeakMap<Chat, ReadonlySignal<Summary>>();

function chatSummary(chat: Chat): Summary {
  const summary = chatSummaries.get(chat) ?? computed(() => {
    const own = summarise(chat.items.value);
    if (!chat.items.value.some(({ kind }) => kind === "merged")) return own;
    const merged = threadItems(chat).filter((item) => item.isMerged);
    return { ...own, last: summarise([...chat.items.value, ...merged].sort((a, b) => a.at - b.at)).last };
  });
  chatSummaries.set(chat, summary);
  return summary.value;
}

export const summaryOf = ({ chat, entry }: Row): Summary | undefined => (chat?.n.value ? chatSummary(chat) : entry?.summary);

/** Empty if nobody knows it. */
export const knownNameOf = (row: Row): string => (row.chat && knownName(row.chat)) || visibleName(row.entry?.summary?.name || summaryOf(row)?.name);
export const titleOf = (row: Row): string => knownNameOf(row) || (row.chat ? nameOf(row.chat) : t(row.entry?.contact ? "customer-n" : "customer", { contact: row.entry?.contact ?? "" }));

export const queueOf = ({ chat, entry }: Row): string =>
  entry?.queue ?? (chat && (about(chat).queue ?? chat.items.value.findLast((item) => item.kind === "queued")?.queue)) ?? "";

/** Its name; or its account's number after `#`, while the name is not known. */
export const channelOf = ({ chat, entry }: Row): string =>
  (chat && about(chat).channel) || entry?.channel || channelOfAccount(entry?.account) || (entry?.account ? `#${entry.account}` : "");

export const channelLabel = (channel: string): string => (/^#?\d+$/.test(channel) ? t("channel-n", { id: channel.replace("#", "") }) : visibleName(channel));

export const kindOf = (row: Row): string | undefined => kindOfChannel(channelOf(row)) ?? summaryOf(row)?.kind;

let lastChats: Chat[] = [];
/** The same array for as long as it holds the same chats, so that opening a conversation does not rebuild a thousand rows. */
const steadyChats = computed(() => {
  const chats = ownChats.value;
  return (lastChats = chats.length === lastChats.length && chats.every((chat, at) => chat === lastChats[at]) ? lastChats : chats);
});

export const mineRows = computed(() => joinRows(steadyChats.value, sources.mine.entries));

function mentionRow(entry: Entry): Row {
  const { conversation } = entry;
  const isMine = sources.mine.entries.some((own) => own.conversation === conversation);
  return { key: conversation, conversation, entry: { ...entry, isMine }, chat: steadyChats.value.find((chat) => fullId(chat.conversation) === conversation) };
}

export const tabRows = computed((): Row[] => {
  const entries = shownSources().flatMap((source) => source.entries);
  if (showsEnded()) return joinRows([], entries);
  if (filters.list.value === "mentions") return entries.map(mentionRow);
  if (filters.list.value !== "unassigned") return joinRows(steadyChats.value, entries);
  const served = new Set(steadyChats.value.filter((chat) => chat.isServed.value).map((chat) => fullId(chat.conversation)));
  return joinRows([], entries.filter(({ conversation }) => !served.has(conversation)));
});

/** The conversations in which the node's own search found the text. */
const found = signal({ text: "", conversations: new Set<string>(), isIndexing: false });
/** Whether the node said that its search for this text may have missed some. */
export const isIndexing = (text: string): boolean => found.value.text === text && found.value.isIndexing;

function searchText(row: Row): string {
  const summary = summaryOf(row);
  const messages = row.chat?.items.value.map((item) => item.text) ?? [summary?.last?.text, row.entry?.mention?.text];
  const facts = [titleOf(row), summary?.email, summary?.reference, row.entry?.contact ?? row.chat?.contact, queueName(queueOf(row)), channelOf(row)];
  return [...facts, ...(summary?.tags ?? []), ...messages].join("\n");
}

const filteredRows = computed(() => {
  const [text, channel, queue] = [filters.search.value.trim(), filters.channel.value, filters.queue.value];
  const words = folded(text).split(/\s+/).filter(Boolean);
  // A search also looks among the snoozed, unless a status was chosen.
  const status = (text || filters.list.value === "mentions") && filters.status.value === "open" ? "any" : filters.status.value;
  const isFound = (row: Row): boolean => (found.value.text === text && found.value.conversations.has(row.conversation)) || hasWords(searchText(row), words);
  return tabRows.value.filter((row) =>
    hasStatus(row, status) && (!channel || channelOf(row) === channel) && (!queue || queueOf(row) === queue) && (!text || isFound(row)));
});

/** The order that is kept while the pointer is over the list, so that a click hits the row that it was aimed at. */
export const heldOrder = signal<string[] | null>(null);
export const shownRows = computed(() => (heldOrder.value ? inOrder(filteredRows.value, heldOrder.value) : filteredRows.value));

/** Only rows that are shown, so a filter never hides what a change would touch. */
export const tickedRows = computed(() => (ticked.value.size ? shownRows.value.filter(({ key }) => ticked.value.has(key)) : []));

export function openRow({ chat, entry }: Row): void {
  if (chat) return select(chat);
  if (!entry) return;
  // An ended conversation in the mentions has no contact that its row could be kept by.
  if (!entry.contact) rememberName(entry.conversation, entry.summary?.name ?? "");
  openConversation(listedOf(entry));
}

/** Asks the node for whole messages too, once typing has paused. Returns the function that stops it. */
export function startSearch(): () => void {
  return effect(() => {
    const [q, isLead] = [filters.search.value.trim(), leadMay("read_transcripts") && (showsEverybody() || filters.list.value === "unassigned")];
    // Other rows come under the pointer anyway.
    void [filters.list.value, filters.status.value, filters.channel.value, filters.queue.value];
    untracked(() => (heldOrder.value = null));
    if (q.length < 2 || (!isLead && filters.list.value === "unassigned")) return;
    let isCurrent = true;
    const timer = setTimeout(async () => {
      const page = await ok(isLead
        ? staff.GET("/v1/tenants/{tenant}/history", { params: { path: deskTenant(), query: { q, limit: 100 } } })
        : desk.GET("/v1/desk/contacts", { params: { query: { q } } })).catch(() => undefined);
      if (isCurrent && page) found.value = { text: q, conversations: new Set(page.contacts.map(({ conversation }) => conversation)), isIndexing: !!page.indexing };
    }, SEARCH_AFTER_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  });
}
