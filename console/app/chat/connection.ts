// The chat's connection: it comes back after any cut, and loses and repeats nothing. Items have numbers without gaps, so a new
// connection goes on from the newest.

import { computed, signal } from "@preact/signals";
import { base, type Problem } from "../api/client";
import { type HelloFailure, Link } from "../lib/link";
import type { Item } from "../transcript/item";
import { checkCalls, checkHours, takeAvailability } from "./availability";
import { isReply, lastOf, stageOf } from "./contact";
import { type Frame, listen, post } from "./fallback";
import { proposeVisitor } from "./identity";
import type { Body, CommandType } from "./outbox";
import { credentials, failureOf, forgetToken, hasFreshToken, maySkipLine, openSession, rememberStage, session, socketQuery, takeSession, web } from "./session";
import { moveToRegion, site, tellSite } from "./site";
import { face, isPutOff, items, nameAgent, newest, outbox, position, stage, typist } from "./state";
import { checkTurn } from "./waiting-line";

/** Of so many attempts in a row, one does without a WebSocket. */
const FALLBACK_EVERY = 3;
/** A shorter delay is not worth a notice. */
const PUT_OFF_FROM_MS = 1_000;
/** Another tab has this long to deliver its own commands. */
const TAKE_OVER_MS = 1_000;
const TYPING_EVERY_MS = 2_000;
const TYPING_SHOWN_MS = 5_000;

const isPolling = signal(false);
let isWanted = false;
let attempts = 0;
/** The waiting line has called this visitor. */
let isCalled = false;
/** A WebSocket may open the session, and is told availability and agents' names. */
let usesSocket = false;
/** Its `hello` asks for a session that has not come yet. */
let awaitsSession = false;
let followedQueue: string | undefined;
let fallback: AbortController | undefined;
let isPosting = false;
let busyTimer: number | undefined;
let typingTimer: number | undefined;
let typedAt = -TYPING_EVERY_MS;
let seenReply = 0;

const address = (): string => `${base}v1/web/ws${usesSocket ? `?${socketQuery()}${isCalled ? "&called=1" : ""}` : ""}`;

/** The connection names the agents of the items after this one. */
export const namesToldAfter = signal(Infinity);
export const link = new Link<Frame>(address, { hello, frame: take, closed: (code) => code === 1008 && forgetToken() });
export const isLive = computed(() => link.state.value === "live");
export const linkState = computed(() => (!isLive.value ? link.state.value : isPutOff.value ? "busy" : isPolling.value ? "polling" : "live"));

addEventListener("pagehide", endFallback);
addEventListener("storage", ({ key }) => key?.includes(".out.") && setTimeout(takeOver, TAKE_OVER_MS));

function takeOver(): void {
  outbox.merge();
  flush();
}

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
  isCalled = !maySkipLine() && (await checkTurn());
  endFallback();
  attempts += 1;
  usesSocket = attempts % FALLBACK_EVERY > 0;
  awaitsSession = usesSocket && !hasFreshToken();
  if (!usesSocket && !hasFreshToken()) {
    await openSession().catch((failure: HelloFailure) => {
      // The node has answered, so the next attempt takes the same way.
      if (failure.state === "busy") attempts -= 1;
      throw failure;
    });
  }
  outbox.rewind();
  followedQueue = site.peek().queue;
  if (usesSocket) return { type: "hello", ...(awaitsSession ? { session: credentials() } : { token: session.token }), after: newest.peek(), queue: followedQueue ?? null };
  const mine = (fallback = new AbortController());
  await listen(take, mine.signal);
  if (fallback === mine) endFallback();
  // The link then tries again after its usual pause.
  throw new Error("The connection was lost");
}

function take(frame: Frame): void {
  switch (frame.type) {
    case "session":
      awaitsSession = false;
      if (!takeSession(frame)) link.stop();
      return;
    case "welcome":
      attempts = 0;
      isPolling.value = !!fallback;
      namesToldAfter.value = usesSocket ? (frame.n ?? 0) : Infinity;
      outbox.merge();
      link.live();
      followQueue();
      if (!usesSocket) checkCalls();
      break;
    case "availability":
      takeAvailability(frame);
      break;
    case "agent":
      nameAgent(frame.seat, frame.name);
      break;
    case "item":
      receive(frame);
      break;
    case "ack":
      isPutOff.value = false;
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
      outbox.rewind();
      if (frame.client_msg_id && frame.retry_after_ms >= PUT_OFF_FROM_MS) isPutOff.value = ["none", "ended"].includes(stageOf(items.peek()));
      break;
    case "error":
      if (moveToRegion(frame.problem)) return link.stop();
      if (usesSocket && !isLive.peek() && endAttempt(frame.problem)) return;
      if (frame.client_msg_id) isPutOff.value = false;
      refused(frame.client_msg_id, frame.problem);
  }
  flush();
}

/** Takes an error that comes before the welcome, and says whether the connection is over. */
function endAttempt({ status = 500, retry_after_ms }: Problem): boolean {
  if (!awaitsSession && !retry_after_ms) return false;
  // Sockets get through.
  attempts = 0;
  link.fail(failureOf(status, Number(retry_after_ms)));
  return true;
}

/** Learns the availability of the queue that the site names. */
export function followQueue(): void {
  if (!isLive.peek()) return;
  const { queue } = site.peek();
  if (!usesSocket) checkHours();
  else if (queue !== followedQueue) link.send({ type: "availability", queue });
  followedQueue = queue;
}

function resend(): void {
  busyTimer = undefined;
  outbox.rewind();
  outbox.merge();
  // Another tab may have taken what was put off.
  if (!outbox.due().length) isPutOff.value = false;
  flush();
}

function receive(item: Item): void {
  if (item.n <= newest.peek()) return;
  items.value = [...items.peek(), item];
  outbox.receive(item);
  rememberStage(stage.peek());
  if (isReply(item) || item.kind === "ended") typist.value = undefined;
  // After a reload, the position may arrive before the items that led to it.
  const isAfterPosition = item.at > (position.peek()?.at ?? 0);
  if (isAfterPosition && ["assigned", "ended", "transferred", "began"].includes(item.kind)) position.value = undefined;
  if (item.kind === "began") isPutOff.value = false;
  if (!usesSocket && ["queued", "ended"].includes(item.kind)) checkHours();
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
  proposeVisitor();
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
  // Without the inbox's settings, e-mails are assumed.
  if (face.peek().inbox && !face.peek().email_replies) return;
  if (!isPolling.peek()) return void link.send({ type: "ack", n: newest.peek() });
  const n = lastOf(items.peek(), "agent")?.n ?? 0;
  if (n > seenReply) web.POST("/v1/web/seen", { body: { n: (seenReply = n) } }).catch(() => (seenReply = 0));
}
