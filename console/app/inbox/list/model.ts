// The list's rows: how open chats and the node's lists become one list, and how it is filtered and ordered.

import { type Chat, sameId } from "../state/chat";
import type { Listed } from "../state/types";
import type { Summary } from "./summary";

export type ListName = "mine" | "unassigned" | "all" | "mentions";
export const STATUS_FILTERS = ["open", "unanswered", "pending", "snoozed", "any", "ended"] as const;
export type StatusFilter = (typeof STATUS_FILTERS)[number];

/** A conversation as one of the node's lists has it. */
export interface Entry extends Listed {
  contact: string;
  account: string;
  /** An assignment's status, or `ended`. */
  status: string;
  n: number;
  /** The time of its last event. */
  at: number;
  waitingSince?: number | null;
  isOverdue?: boolean;
  /** Who has or keeps it, in decimal. */
  agent?: string | null;
  /** Whether the agent keeps it, and so may read and resume it. */
  isMine?: boolean;
  summary?: Summary;
  /** In the list of mentions: the newest note that names the agent, its author in hexadecimal, and how many are unread. */
  mention?: { n: number; seat: string; text: string; unread: number };
}

/** It has a chat, an entry, or both. */
export interface Row {
  key: string;
  conversation: string;
  chat?: Chat;
  entry?: Entry;
}

/** A conversation's id as the HTTP API writes it. */
export const fullId = (conversation: string): string => conversation.padStart(32, "0");

export function statusOf({ chat, entry }: Row): string {
  const phase = chat?.phase.value;
  if (phase === "active" || phase === "wrap-up") return phase;
  // A list may be a moment behind the claim's end.
  if (entry && !(chat && entry.status === "active")) return entry.status;
  return chat?.isKept.value ? "pending" : "ended";
}

export function isOwed(row: Row): boolean {
  const status = statusOf(row);
  if (status === "wrap-up" || status === "ended") return false;
  const { chat, entry } = row;
  const isListed = !!(entry?.assignment?.answer_owed || entry?.assignment?.needs_agent);
  if (!chat?.isServed.value) return isListed;
  // The node knows more than the transcript shows, unless its list is older than the last reply.
  const replyN = chat.items.value.findLast(({ kind }) => kind === "agent")?.n ?? 0;
  return chat.owedSince.value !== null || (isListed && (entry?.n ?? 0) >= replyN);
}

const RANKS = ["reserved", "waiting", "active", "automated", "pending", "snoozed", "scheduled", "ended"];

/** Those who wait come first, the longest wait on top. Snoozes are in the order in which they end, and the rest newest first. */
export function byUrgency(a: Entry, b: Entry): number {
  const time = (one: Entry): number =>
    one.status === "reserved" || one.status === "waiting" ? (one.waitingSince ?? one.assignment?.unanswered_since_ms ?? one.at) : (one.assignment?.until_ms ?? -one.at);
  return RANKS.indexOf(a.status) - RANKS.indexOf(b.status) || time(a) - time(b) || Number(a.contact) - Number(b.contact);
}

/** The agent's chats in their own order, then the entries. Of several entries for one conversation, the first counts. */
export function joinRows(chats: Chat[], entries: Entry[]): Row[] {
  const byId = new Map(entries.toReversed().map((entry) => [entry.conversation, entry]));
  const rows = new Map<string, Row>();
  const kept = new Map<string, Chat>();
  for (const chat of chats) {
    const conversation = fullId(chat.conversation);
    const entry = byId.get(conversation);
    // A chat that has just become pending stands where it will stay.
    if (chat.phase.value === "ended" && entry?.contact === chat.contact && !rows.has(conversation)) kept.set(conversation, chat);
    else {
      const key = rows.has(conversation) ? `${conversation}/${chat.id}` : conversation;
      rows.set(key, { key, conversation, chat, entry: entry?.contact === chat.contact ? entry : undefined });
    }
  }
  for (const entry of [...byId.values()].sort(byUrgency)) {
    const { conversation } = entry;
    const held = rows.get(conversation);
    const chat = kept.get(conversation);
    // The agent's own active contact without a chat has ended since the list was read.
    if (held ? held.entry || held.chat?.isServed.value : entry.isMine && entry.status === "active" && !chat) continue;
    const key = held ? `${conversation}/listed` : conversation;
    rows.set(key, { key, conversation, entry, chat });
  }
  return [...rows.values()];
}

export function hasStatus(row: Row, filter: StatusFilter): boolean {
  const status = statusOf(row);
  if (filter === "any") return true;
  if (filter === "unanswered") return isOwed(row);
  // Unsent text is never filed away.
  if (filter === "open") return (status !== "snoozed" && status !== "scheduled") || (row.chat?.hasLeftovers.value ?? false);
  return status === filter;
}

/** Without case, accents and the width of characters. */
export const folded = (text: string): string => text.normalize("NFKD").replace(/[\u0300-\u036f]/g, "").toLowerCase();

/** `words` are folded already. */
export function hasWords(text: string, words: string[]): boolean {
  const plain = folded(text);
  return words.every((word) => plain.includes(word));
}

/** The rows in an earlier order, with new ones at the end. */
export function inOrder(rows: Row[], keys: string[]): Row[] {
  const places = new Map(keys.map((key, place) => [key, place]));
  return rows.toSorted((a, b) => (places.get(a.key) ?? keys.length) - (places.get(b.key) ?? keys.length));
}

export const showsChat = (row: Row, chat: Chat | null): boolean =>
  row.chat ? row.chat === chat : chat?.phase.value === "preview" && sameId(row.conversation, chat.conversation);

/** The first and the last-plus-one row to draw. */
export function windowOf(count: number, top: number, height: number, rowHeight: number): [number, number] {
  const [margin, least] = [6, 24];
  const size = Math.max(least, Math.ceil(height / rowHeight) + 2 * margin);
  const first = Math.max(0, Math.min(Math.floor(top / rowHeight) - margin, count - size));
  return [first, Math.min(count, first + size)];
}
