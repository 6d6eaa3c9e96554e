// A thread's e-mails, which are fetched when they are first read, and the threads that were merged into it.

import { type Signal, signal } from "@preact/signals";
import { ApiError, ok, type Schemas } from "../../api/client";
import { desk } from "../../api/session";
import type { Item } from "../../transcript/item";
import { withMails } from "../../transcript/order";
import { type Chat, sameId } from "../state/chat";
import { isErased } from "../state/erasure";
import { frames, seat } from "../state/store";

export type Mail = Schemas["DeskReadMailResponse"];
type Thread = Schemas["DeskReadThreadResponse"];

export interface Fetched<T> {
  data?: T;
  hasFailed?: boolean;
}

interface Entry<T> {
  state: Signal<Fetched<T>>;
  version?: string;
  isStale: boolean;
  turn: number;
}

const KEPT_MAX = 500;
const RETRY_MS = 5_000;
/** How many of a thread's newest e-mails are offered for answering. */
const ANSWERABLE_MAX = 50;

const mails = new Map<string, Entry<Mail>>();
const threads = new Map<string, Entry<Thread>>();

/** Whoever still shows it reads it again, which fetches it. */
function expire(entry: Entry<unknown>): void {
  entry.isStale = true;
  entry.state.value = { ...entry.state.peek() };
}

/** It is fetched again when a `version` is given and differs. What is there stays meanwhile. */
function cached<T>(cache: Map<string, Entry<T>>, key: string, version: string | undefined, load: () => Promise<T>): Fetched<T> {
  const entry = cache.get(key) ?? { state: signal<Fetched<T>>({}), isStale: true, turn: 0 };
  cache.delete(key);
  if (cache.set(key, entry).size > KEPT_MAX) cache.delete([...cache.keys()][0]);
  if (entry.isStale || (version !== undefined && version !== entry.version)) {
    const turn = ++entry.turn;
    Object.assign(entry, { isStale: false, version: version ?? entry.version });
    load().then((data) => turn === entry.turn && (entry.state.value = { data }), (error: unknown) => {
      if (turn !== entry.turn) return;
      entry.state.value = { ...entry.state.peek(), hasFailed: true };
      if (!(error instanceof ApiError && [403, 404].includes(error.problem.status ?? 0))) setTimeout(expire, RETRY_MS, entry);
    });
  }
  return entry.state.value;
}

export function retryFailed(): void {
  for (const entry of [...mails.values(), ...threads.values()]) if (entry.state.peek().hasFailed) expire(entry);
}

// A claim may allow what was refused before.
frames.on((frame) => (frame.type === "assigned" || frame.type === "snapshot") && retryFailed());
seat.subscribe(() => [mails, threads].forEach((cache) => cache.clear()));

export const pathOf = ({ conversation = "", n }: { conversation?: string; n: number }): { conversation: string; n: number } => ({ conversation, n });

/** An item from `withMails` has its delivery, and is fetched again when that changes. */
export const mailOf = (item: Item): Fetched<Mail> =>
  cached(mails, `${item.conversation}/${item.n}`, item.seat && item.why, () => ok(desk.GET("/v1/desk/mail/{conversation}/{n}", { params: { path: pathOf(item) } })));

/** Part 0 is the original; attachments count from 1. */
export const partOf = (item: Item, part: number): Promise<Blob> =>
  ok(desk.GET("/v1/desk/mail/{conversation}/{n}/{part}", { params: { path: { ...pathOf(item), part } }, parseAs: "blob" }));

/** The whole thread, if others were merged into it. */
export function threadOf(chat: Chat): Fetched<Thread> | undefined {
  if (isErased(chat)) return undefined;
  const merge = chat.items.value.findLast((item) => item.kind === "merged");
  const path = { conversation: chat.conversation };
  return merge && cached(threads, `${chat.conversation} ${chat.id}`, `${chat.claim.value} ${merge.n}`, () => ok(desk.GET("/v1/desk/threads/{conversation}", { params: { path } })));
}

/** Puts the messages of merged threads among a chat's items, by their time. */
export function withMerged(chat: Chat, items: Item[]): Item[] {
  const others = threadOf(chat)?.data?.messages.filter((one) => !sameId(one.conversation, chat.conversation));
  if (!others) return items;
  const merged = others.map(({ conversation, n, at, seat: author, mail, kind, text }): Item => ({
    conversation, at, n: mail ?? n, kind: mail ? "mail" : author ? "agent" : "customer", seat: author ?? undefined, text: text ?? "",
    erased: text === null, isMerged: true, isThirdParty: kind.endsWith("third_party"),
  }));
  return [...items, ...merged].sort((a, b) => a.at - b.at);
}

export const threadItems = (chat: Chat): Item[] => withMerged(chat, withMails(chat.items.value));

/** A chat whose e-mail bounced holds the report, and is still a chat. */
export const isMailThread = (chat: Chat): boolean =>
  chat.items.value.some((item) => item.kind === "mail") && !chat.items.value.some((item) => item.kind === "emailing");

/** What a reply can answer: our e-mail, if it began the thread, and those that people sent us. */
export function answerable(chat: Chat): Item[] {
  const items = chat.items.value;
  const first = items.find((item) => item.kind === "mail");
  const own = items.filter((item, at) => item === first || (item.kind === "mail" && !item.seat && ["customer", "from_third_party"].includes(items[at + 1]?.kind)));
  return withMerged(chat, own).filter((item) => !item.erased && (!item.isMerged || (item.kind === "mail" && !item.seat))).slice(-ANSWERABLE_MAX);
}
