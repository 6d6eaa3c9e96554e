// Commands on their way to the node. Each has its own id and stays here, over cuts and reloads, until it is answered.

import { batch, signal } from "@preact/signals";
import type { Problem } from "../../api/client";
import { deskGrant } from "../../api/session";
import { tabStore } from "../../lib/storage";
import { freshId } from "../../lib/text";
import { Chat } from "./chat";
import { events } from "./events";
import { chatOfClaim, chats, hasClaim } from "./store";
import type { Command, Item } from "./types";

const KEPT = "desk.out";

export interface Entry {
  id: string;
  frame: Command;
  /** Sent only when this one has succeeded. */
  next?: Command;
  sent?: boolean;
  done?: boolean;
  /** Whether its item has come. */
  shown?: boolean;
  /** The number of one of its items, once acknowledged. */
  n?: number;
}

export interface CommandOptions {
  next?: Command;
  /** The caller reports a refusal, so no toast does. */
  quiet?: boolean;
}

export const outbox = signal<Entry[]>([]);
export const refusals = events<[frame: Command, problem: Problem, isQuiet: boolean]>();

const waiting = new Map<string, { resolve(problem: Problem | null): void; quiet: boolean }>();
let transmit: (frame: object) => boolean = () => false;
let isLoaded = false;

export function transmitWith(send: (frame: object) => boolean): void {
  transmit = send;
}

/** Sends a frame that needs no answer, such as `typing` or `watch_lists`. False if the desk is not connected. */
export const sendFrame = (frame: { type: string; [field: string]: unknown }): boolean => transmit(frame);

function keep(entries: Entry[]): void {
  outbox.value = entries;
  if (isLoaded && deskGrant.peek()) tabStore.set(KEPT, JSON.stringify(entries.filter((entry) => !entry.done)));
}

/** Takes over what the tab had not sent before a reload. */
export function loadOutbox(): void {
  if (isLoaded) return;
  isLoaded = true;
  keep([...(JSON.parse(tabStore.get(KEPT) ?? "[]") as Entry[]), ...outbox.peek()]);
}

/** Forgets the commands in memory. Those in the tab's storage stay. */
export function resetOutbox(): void {
  isLoaded = false;
  outbox.value = [];
  for (const { resolve } of waiting.values()) resolve({ type: "not-signed-in" });
  waiting.clear();
}

function flush(): void {
  for (const entry of outbox.peek()) if (!entry.sent && !entry.done) entry.sent = transmit({ command_id: entry.id, ...entry.frame });
}

/** Sends every unanswered command again, in order. The node applies each once. */
export function resend(): void {
  for (const entry of outbox.peek()) entry.sent = false;
  flush();
}

/** Resolves with null once the node has applied the command, or with the problem. It never rejects. */
export function command(type: string, fields: Omit<Command, "type"> = {}, { next, quiet = false }: CommandOptions = {}): Promise<Problem | null> {
  const entry: Entry = { id: freshId(), frame: { ...fields, type }, next };
  const answer = new Promise<Problem | null>((resolve) => waiting.set(entry.id, { resolve, quiet }));
  keep([...outbox.peek(), entry]);
  flush();
  return answer;
}

function keepUnsent({ id, frame }: Entry, problem: Problem): void {
  if (!frame.text) return;
  let chat = chatOfClaim(frame.claim);
  if (!chat) {
    chat = new Chat("", "");
    chat.claim.value = frame.claim ?? "";
    chat.phase.value = "ended";
    chats.value = [...chats.peek(), chat];
  }
  chat.unsent.value = [...chat.unsent.peek(), { id, kind: frame.type === "send" ? "reply" : "note", text: frame.text, why: problem.type }];
}

/** The node has answered a command. */
export function settle(id: string, problem: Problem | null, n = 0): void {
  const entry = outbox.peek().find((one) => one.id === id);
  if (!entry || entry.done) return;
  const caller = waiting.get(id);
  waiting.delete(id);
  batch(() => {
    Object.assign(entry, { done: true, n });
    if (problem) keepUnsent(entry, problem);
    else if (entry.next) command(entry.next.type, entry.next);
    // A message is shown from here until its item comes.
    const chat = chatOfClaim(entry.frame.claim);
    const staysShown = !problem && isMessage(entry) && !entry.shown && chat && hasClaim(chat) && n > chat.n.peek();
    keep(outbox.peek().filter((one) => one !== entry || staysShown));
    if (problem) refusals.emit(entry.frame, problem, caller?.quiet ?? false);
  });
  caller?.resolve(problem);
}

const isMessage = ({ frame }: Entry): boolean => frame.type === "send" || frame.type === "whisper";

/** The chat's replies and notes whose items have not come yet. */
export const pendingOf = (chat: Chat): Entry[] => outbox.value.filter((one) => isMessage(one) && one.frame.claim === chat.claim.value && !one.shown);

/** An item has come. It may be a pending message, or the one that a message's acknowledgement named. */
export function matchPending(chat: Chat, item: Item): void {
  const type = item.kind === "agent" ? "send" : item.kind;
  const isSame = ({ n, frame }: Entry): boolean => frame.type === type && (n === item.n || (frame.text === item.text && frame.file === item.file?.file));
  const pending = pendingOf(chat);
  const same = pending.find(isSame);
  const shown = pending.filter((one) => one === same || (one.done && (one.n ?? 0) <= item.n));
  if (!shown.length) return;
  for (const entry of shown) entry.shown = true;
  outbox.value = outbox.peek().filter((one) => !(one.done && one.shown));
}

/** A claim has ended, so its acknowledged messages wait for no item. */
export function dropDelivered(claim: string): void {
  outbox.value = outbox.peek().filter((one) => !(one.done && one.frame.claim === claim));
}

/** Whether a command of this type about this claim, offer or conversation is on its way. */
export const isAsked = (type: string, key: "claim" | "offer" | "conversation", id: string): boolean =>
  outbox.value.some((one) => one.frame.type === type && one.frame[key] === id && !one.done);
