// A head start for calls that come without Accept. A campaign's call is abandoned unless its audio connects in about a second.
//
// The audio connects on assignment, before anything is drawn, and stays muted until the transcript confirms the call.
// While a campaign dials for the agent, and between its calls, the microphone stays open and the next offer is ready. Nothing is sent until there is a call.

import { computed, effect, signal, untracked } from "@preact/signals";
import { Softphone } from "../../lib/softphone";
import { sameId } from "../state/chat";
import { linkState } from "../state/connection";
import { holdFramesFor } from "../state/hold";
import { isAsked } from "../state/outbox";
import { intent } from "../state/screen";
import { chats, invitations, isAway, offers, presence } from "../state/store";
import type { Frame, Offer } from "../state/types";
import { send } from "./control";
import { isDialling } from "./dialling";
import { activeCall, lines } from "./lines";

/** How long the microphone stays open for a campaign's next call. */
const STANDBY_MS = 300_000;
const CONFIRM_WITHIN_MS = 5_000;

const expectsCall = signal(false);
let spare: Softphone | undefined;
let early: { phone: Softphone; conversation: string } | undefined;
/** The last conversation that came without Accept. */
let automatic: string | undefined;
const accepted = new WeakSet<Offer>();

const isInCall = computed(() => chats.value.some(activeCall));
const isFree = computed(() => presence.value === "ready" && !isAway.value && linkState.value === "live" && !isInCall.value);

function dropEarly(): void {
  early?.phone.close();
  early = undefined;
}

/** Hands over the connection that was begun for this conversation, unless it has failed. */
export function takeEarly(conversation: string): Softphone | undefined {
  const phone = sameId(early?.conversation, conversation) && early?.phone.state !== "closed" ? early?.phone : undefined;
  if (phone) early = undefined;
  else dropEarly();
  return phone;
}

function connectEarly(frame: Frame): Promise<unknown> | undefined {
  if (frame.type !== "assigned" || !isFree.peek()) return undefined;
  const { claim, conversation } = frame;
  const offer = offers.peek().find((one) => one.offer === claim);
  if (!offer || accepted.has(offer) || invitations.peek().has(claim) || sameId(intent.taking, conversation)) return undefined;
  if (!lines.peek().some((line) => line.name === offer.channel && !line.has_phone)) return undefined;
  dropEarly();
  const phone = spare?.state === "connecting" ? spare : new Softphone();
  [spare, early, automatic] = [undefined, { phone, conversation }, conversation];
  setTimeout(() => early?.phone === phone && dropEarly(), CONFIRM_WITHIN_MS);
  phone.mute(true);
  return new Promise((resolve) => {
    phone.onChange = resolve;
    // After a failure the call connects in the usual way, which reports it.
    phone.connectAtOnce((sdp) => send({ conversation }, { action: "connect", sdp })).catch(resolve);
  });
}

function keepSpare(onFailure: (error: unknown) => void): () => void {
  (spare = new Softphone()).prepare().catch(onFailure);
  const timer = setTimeout(() => (expectsCall.value = false), STANDBY_MS);
  return () => {
    clearTimeout(timer);
    spare?.close();
    spare = undefined;
  };
}

/** Runs until the returned function is called. */
export function standBy(onFailure: (error: unknown) => void): () => void {
  const stops = [
    holdFramesFor(connectEarly),
    effect(() => offers.value.filter(({ offer }) => isAsked("accept", "offer", offer)).forEach((offer) => accepted.add(offer))),
    effect(() => {
      const chat = chats.value.find(activeCall);
      if (chat?.isCampaignCall.value && sameId(chat.conversation, automatic)) expectsCall.value = true;
    }),
    effect(() => {
      if (isDialling.value && lines.value.some((line) => line.dials && !line.has_phone)) expectsCall.value = true;
    }),
    effect(() => (expectsCall.value && isFree.value ? untracked(() => keepSpare(onFailure)) : undefined)),
  ];
  return () => {
    stops.forEach((stop) => stop());
    dropEarly();
    expectsCall.value = false;
  };
}
