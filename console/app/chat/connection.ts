// The chat's connection: it comes back after any cut, and loses and repeats nothing. Items have numbers without gaps, so a new
// connection goes on from the newest.

import { computed, signal } from "@preact/signals";
import { base, type Problem } from "../api/client";
import { Link } from "../lib/link";
import type { Item } from "../transcript/item";
import { checkCalls, checkHours } from "./availability";
import { isReply, lastOf } from "./contact";
import { type Frame, listen, post } from "./fallback";
import type { Body, CommandType } from "./outbox";
import { forgetToken, hasFreshToken, openSession, session, web } from "./session";
import { tellSite } from "./site";
import { items, newest, outbox, position, stage, typist } from "./state";

/** Of so many attempts in a row, one does without a WebSocket. */
const FALLBACK_EVERY = 3;
const TYPING_EVERY_MS = 2_000;
const TYPING_SHOWN_MS = 5_000;

const isPolling = signal(false);
let isWanted = false;
let attempts = 0;
let fallback: AbortController | undefined;
let isPosting = false;
let busyTimer: number | undefined;
let typingTimer: number | undefined;
let typedAt = -TYPING_EVERY_MS;
let seenReply = 0;

export const link = new Link<Frame>(`${base}v1/web/ws`, { hello, frame: take, closed: (code) => code === 1008 && forgetToken() });
export const isLive = computed(() => link.state.value === "live");
export const linkState = computed(() => (isLive.value && isPolling.value ? "polling" : link.state.value));

addEventListener("pagehide", endFallback);

/** A visitor who never opens the widget gets no session and no connection. */
export function connect(): void {
  if (isWanted) return;
  isWanted = true;
  link.start();
}

function endFallback(): void {
  fallback?.abort();
  fallback = undefined;
  isPolling.value = false;
}

async function hello(): Promise<object | null> {
  if (!isWanted) return null;
  endFallback();
  if (!hasFreshToken()) await openSession();
  outbox.rewind();
  attempts += 1;
  if (attempts % FALLBACK_EVERY) return { type: "hello", token: session.token, after: newest.peek() };
  const mine = (fallback = new AbortController());
  await listen(take, mine.signal);
  if (fallback === mine) endFallback();
  // The link then tries again after its usual pause.
  throw new Error("The connection was lost");
}

function take(frame: Frame): void {
  switch (frame.type) {
    case "welcome":
      attempts = 0;
      isPolling.value = !!fallback;
      link.live();
      checkHours();
      checkCalls();
      break;
    case "item":
      receive(frame);
      break;
    case "ack":
      outbox.acknowledge(frame.client_msg_id, frame.n);
      break;
    case "standing":
      position.value = frame;
      break;
    case "typing":
      typist.value = frame.seat;
      clearTimeout(typingTimer);
      typingTimer = setTimeout(() => (typist.value = undefined), TYPING_SHOWN_MS);
      break;
    case "busy":
      // Nothing goes out meanwhile, or it would overtake what was rejected.
      clearTimeout(busyTimer);
      busyTimer = setTimeout(resend, frame.retry_after_ms);
      break;
    case "error":
      refused(frame.client_msg_id, frame.problem);
  }
  flush();
}

function resend(): void {
  busyTimer = undefined;
  outbox.rewind();
  flush();
}

function receive(item: Item): void {
  if (item.n <= newest.peek()) return;
  items.value = [...items.peek(), item];
  outbox.receive(item);
  if (isReply(item) || item.kind === "ended") typist.value = undefined;
  if (["assigned", "ended", "transferred", "began"].includes(item.kind)) position.value = undefined;
  if (["queued", "ended"].includes(item.kind)) checkHours();
}

function refused(id: string | undefined, { type = "", status }: Problem): void {
  if (type.endsWith("resume-ahead")) items.value = [];
  // The inbox may be gone: asking for a new session settles that.
  if (/-inbox|-token/.test(type)) forgetToken();
  const command = outbox.refuse(id, type || undefined);
  if (!command?.body.queue || status !== 403) return;
  // A queue that the inbox does not allow is the site's mistake. It hears of it, and the visitor gets the inbox's own.
  tellSite({ type: "error", detail: "queue" });
  outbox.add(command.path, { ...command.body, queue: undefined });
}

async function flush(): Promise<void> {
  if (!isLive.peek() || busyTimer !== undefined || isPosting) return;
  for (const command of outbox.due()) {
    if (isPolling.peek()) {
      isPosting = true;
      outbox.markSent(command);
      const answer = await post(command);
      isPosting = false;
      // Taking the answer flushes the next.
      return take(answer);
    }
    if (link.send({ type: command.path, client_msg_id: command.id, ...command.body })) outbox.markSent(command);
  }
}

export function send(type: CommandType, body?: Body): void {
  outbox.add(type, body);
  flush();
}

export function sendTyping(): void {
  if (stage.peek() !== "serving" || performance.now() - typedAt < TYPING_EVERY_MS) return;
  typedAt = performance.now();
  if (isPolling.peek()) web.POST("/v1/web/typing", { body: {} }).catch(() => {});
  else link.send({ type: "typing" });
}

/** Tells the server that the customer has seen everything, so that no reply needs an e-mail. */
export function sendSeen(): void {
  if (!isPolling.peek()) return void link.send({ type: "ack", n: newest.peek() });
  const n = lastOf(items.peek(), "agent")?.n ?? 0;
  if (n > seenReply) web.POST("/v1/web/seen", { body: { n: (seenReply = n) } }).catch(() => (seenReply = 0));
}
