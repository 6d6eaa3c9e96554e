// The softphone and the microphone. The transcript says whether a call is on, and the audio follows it, also after a reload.

import { computed, effect, signal, untracked } from "@preact/signals";
import { hasMicrophone } from "../../lib/devices";
import { MicrophoneError, Softphone, type SoftphoneState } from "../../lib/softphone";
import { browserStore, tabStore } from "../../lib/storage";
import { type Chat, supervises } from "../state/chat";
import { chats, frames, isOwn, seat } from "../state/store";
import type { Frame } from "../state/types";
import type { Call } from "./call";
import { control, post, readCall, stateOf } from "./control";
import { activeCall, lineOf, lines } from "./lines";
import { standBy, takeEarly } from "./standby";

/** A call that needs this browser's audio. A supervisor connects anew for each `claim`, which a change of role replaces. */
interface Wanted {
  chat: Chat;
  call: string;
  claim?: string;
}

/** A transfer replaces a colleague's claim. Their audio must outlast the gap. */
const GRACE_MS = 1_000;
const RETRY_MS = 1_000;

export const microphoneProblem = signal<"ask" | "broken" | null>(null);
export const audio = signal<(Wanted & { state: SoftphoneState }) | null>(null);
/** Whether the node gave up waiting for this agent's audio, since the last offer. */
export const wasAudioLate = signal(false);
/** The calls that the agent has answered and muted. Both outlast a reload. */
const answered = signal(tabStore.get("call.answered"));
const muted = signal<string | null>(null);
const mutedKey = (): string => `call.muted.${seat.peek()}`;

let phone: Softphone | undefined;

export const answer = (call: Call): void => tabStore.set("call.answered", (answered.value = call.id));

/** Whether the customer is calling from a chat, and the agent has not picked up. */
export const isIncoming = (chat: Chat, call: Call): boolean => call.awaitsAnswer && answered.value !== call.id && !lineOf(chat)?.has_phone;

export const isMuted = (call: Call): boolean => muted.value === call.id || Boolean(stateOf(call).muted);

/** The softphone mutes itself, which works even while the node does not answer. */
export function toggleMute(chat: Chat, call: Call): void {
  const [mutes, hasPhone] = [!isMuted(call), lineOf(chat)?.has_phone];
  if (hasPhone || stateOf(call).muted) control(chat, { action: mutes ? "mute" : "unmute" });
  if (hasPhone) return;
  browserStore.set(mutedKey(), (muted.value = mutes ? call.id : null));
  if (audio.peek()?.call === call.id) phone?.mute(mutes);
}

/** Returns whether the microphone works. Without `mayAsk`, the browser does not ask for permission. */
export async function checkMicrophone(mayAsk = false): Promise<boolean> {
  const permission = await navigator.permissions?.query({ name: "microphone" }).catch(() => undefined);
  if (permission) permission.onchange = () => checkMicrophone();
  if (!mayAsk && permission?.state === "prompt") microphoneProblem.value = "ask";
  else microphoneProblem.value = (await hasMicrophone()) ? null : "broken";
  return !microphoneProblem.peek();
}

function watchMicrophone(): (() => void) | undefined {
  if (!lines.value.some((line) => !line.has_phone)) return void (microphoneProblem.value = null);
  const check = (): unknown => checkMicrophone();
  untracked(check);
  navigator.mediaDevices?.addEventListener("devicechange", check);
  return () => navigator.mediaDevices?.removeEventListener("devicechange", check);
}

const wanted = computed(() => chats.value.flatMap((chat): Wanted[] => {
  const call = activeCall(chat);
  const claim = supervises(chat.role.value) ? chat.claim.value : undefined;
  return call && lineOf(chat)?.has_phone === false && !isIncoming(chat, call) ? [{ chat, call: call.id, claim }] : [];
}));

function noteFailure(error: unknown): void {
  if (error instanceof MicrophoneError) microphoneProblem.value = "broken";
}

function noteLateAudio(frame: Frame): void {
  if (frame.type === "offered") wasAudioLate.value = false;
  else if (frame.type === "item" && frame.event === "unreachable" && isOwn(frame.seat)) wasAudioLate.value = true;
}

function connect(to: Wanted): void {
  const { chat, call } = to;
  const early = takeEarly(chat.conversation);
  const own = early ?? new Softphone();
  own.onChange = (state) => phone === own && (audio.value = { ...to, state });
  phone = own;
  audio.value = { ...to, state: own.state };
  muted.value = browserStore.get(mutedKey());
  own.mute(muted.peek() === call);
  if (early) return;
  const exchange = async (sdp: string): Promise<string> => (await post(chat, { action: "connect", sdp })).sdp ?? "";
  // Any failure is tried again for as long as the call is on.
  own.connect({ ice: () => readCall(chat), exchange }, chat.role.peek() === "monitor").catch(noteFailure);
}

function disconnect(): void {
  const old = phone;
  phone = undefined;
  old?.close();
  audio.value = null;
}

function followCalls(): () => void {
  let timer: number | undefined;
  function later(ms: number): void {
    timer ??= setTimeout(disconnect, ms);
  }
  function cancel(): void {
    clearTimeout(timer);
    timer = undefined;
  }
  // Whenever the connection is dropped, this runs again and connects the first call that needs it.
  const stop = effect(() => {
    const [calls, current] = [wanted.value, audio.value];
    if (!current) {
      cancel();
      if (calls[0]) untracked(() => connect(calls[0]));
    } else if (!calls.some(({ call, claim }) => call === current.call && claim === current.claim)) {
      if (current.state === "closed" || calls.length > 0) disconnect();
      else later(GRACE_MS);
    } else if (current.state === "closed") later(RETRY_MS);
    else cancel();
  });
  return () => {
    stop();
    cancel();
    disconnect();
  };
}

/** Runs until the returned function is called, which also ends the audio. */
export function startAudio(): () => void {
  const stops = [effect(watchMicrophone), followCalls(), standBy(noteFailure), frames.on(noteLateAudio)];
  return () => stops.forEach((stop) => stop());
}
