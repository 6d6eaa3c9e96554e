// Calls that wait for this agent: they ring until they are answered or gone, and are declined while the microphone does not work.

import { computed, effect, signal } from "@preact/signals";
import { ok } from "../../api/client";
import { desk } from "../../api/session";
import { hasSound } from "../notify";
import { sameId } from "../state/chat";
import { everySecond } from "../state/clock";
import { command, isAsked } from "../state/outbox";
import { chats, offers } from "../state/store";
import type { Offer } from "../state/types";
import { audio, checkMicrophone, isIncoming } from "./audio";
import { activeCall, lineOfChannel } from "./lines";
import { ring } from "./ringer";

/** A conversation's items arrive one by one, so an accepted call looks unanswered for a moment. */
const SETTLE_MS = 300;

const callOffers = signal<string[]>([]);

/** A line also has voicemails and follow-up tasks, and a web inbox also has calls. Only the node can tell. */
async function screen({ offer, conversation, channel }: Offer): Promise<void> {
  const known = await ok(desk.GET("/v1/desk/calls")).catch(() => undefined);
  const isCall = known ? known.offered.some((one) => sameId(one, conversation)) : lineOfChannel(channel)?.name === channel;
  if (!isCall) return;
  callOffers.value = offers.peek().map((one) => one.offer).filter((id) => id === offer || callOffers.peek().includes(id));
  if (known && !(await checkMicrophone(true))) command("decline", { offer, reason: "technical" }, { quiet: true });
}

function screenOffers(): () => void {
  let screened = new Set<string>();
  return effect(() => {
    const candidates = offers.value.filter(({ channel }) => lineOfChannel(channel)?.has_phone === false);
    candidates.filter(({ offer }) => !screened.has(offer)).forEach(screen);
    screened = new Set(candidates.map(({ offer }) => offer));
  });
}

function isWaiting({ offer, until }: Offer): boolean {
  if (!callOffers.value.includes(offer) || isAsked("accept", "offer", offer)) return false;
  // A desk without a connection is not told that the offer has expired.
  everySecond();
  return performance.now() < until;
}

const shouldRing = computed(() => hasSound.value && audio.value?.state !== "live" && (offers.value.some(isWaiting) || chats.value.some((chat) => {
  const call = activeCall(chat);
  return call && isIncoming(chat, call);
})));

function ringWhileWaiting(): (() => void) | undefined {
  if (!shouldRing.value) return undefined;
  let stop: (() => void) | undefined;
  const timer = setTimeout(() => (stop = ring("ringer")), SETTLE_MS);
  return () => {
    clearTimeout(timer);
    stop?.();
  };
}

/** Runs until the returned function is called. */
export function watchIncoming(): () => void {
  const stops = [screenOffers(), effect(ringWhileWaiting)];
  return () => stops.forEach((stop) => stop());
}
