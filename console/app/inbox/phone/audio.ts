// The softphone and the microphone. The transcript says whether a call is on, and the audio follows it, also after a reload.

import { computed, effect, signal, untracked } from "@preact/signals";
import { ok, type Schemas } from "../../api/client";
import { desk } from "../../api/session";
import { microphone, MicrophoneError, release, Softphone, type SoftphoneState } from "../../lib/softphone";
import { toast } from "../../ui/feedback";
import type { Chat } from "../state/chat";
import { command } from "../state/outbox";
import { chats, offers } from "../state/store";
import type { Call } from "./call";
import { activeCall, lineOf, lines } from "./lines";
import { reason, t } from "./messages";

type CallCommand = Schemas["DeskCallCommand"];

/** A transfer replaces a colleague's claim. Their audio must outlast the gap. */
const GRACE_MS = 1_000;
const RETRY_MS = 1_000;

export const microphoneProblem = signal<"ask" | "broken" | null>(null);
export const audio = signal<{ call: string; state: SoftphoneState } | null>(null);
/** The ids of the calls that the agent has answered and muted. */
export const answered = signal("");
export const muted = signal("");

let phone: Softphone | undefined;

const post = (chat: Chat, body: CallCommand): Promise<{ sdp?: string }> =>
  ok(desk.POST("/v1/desk/calls/{conversation}", { params: { path: { conversation: chat.conversation } }, body }));

/** Whether the node took it. If not, the agent is told. */
export const control = (chat: Chat, body: CallCommand): Promise<boolean> =>
  post(chat, body).then(() => true, (error: unknown) => (toast(t("failed", { why: reason(error) }), "bad"), false));

/** Whether the customer is calling from a chat, and the agent has not picked up. */
export const isIncoming = (chat: Chat, call: Call): boolean => call.awaitsAnswer && answered.value !== call.id && !lineOf(chat)?.has_phone;

export async function toggleMute(chat: Chat, call: Call): Promise<void> {
  const isMuted = muted.peek() !== call.id;
  if (lineOf(chat)?.has_phone && !(await control(chat, { action: isMuted ? "mute" : "unmute" }))) return;
  muted.value = isMuted ? call.id : "";
  if (audio.peek()?.call === call.id) phone?.mute(isMuted);
}

/** Returns whether the microphone works. Without `mayAsk`, the browser does not ask for permission. */
export async function checkMicrophone(mayAsk = false): Promise<boolean> {
  const permission = await navigator.permissions?.query({ name: "microphone" }).catch(() => undefined);
  if (permission) permission.onchange = () => checkMicrophone();
  if (!mayAsk && permission?.state === "prompt") microphoneProblem.value = "ask";
  else microphoneProblem.value = await microphone().then((stream) => (release(stream), null), () => "broken" as const);
  return !microphoneProblem.peek();
}

function watchMicrophone(): (() => void) | undefined {
  if (!lines.value.some((line) => !line.has_phone)) return void (microphoneProblem.value = null);
  const check = (): unknown => checkMicrophone();
  untracked(check);
  navigator.mediaDevices?.addEventListener("devicechange", check);
  return () => navigator.mediaDevices?.removeEventListener("devicechange", check);
}

/** Turns calls down while the microphone does not work. */
function screenOffers(): () => void {
  let checked = new Set<string>();
  return effect(() => {
    const calls = offers.value.filter((offer) => lines.value.some((line) => line.name === offer.channel && !line.has_phone)).map(({ offer }) => offer);
    for (const offer of calls.filter((one) => !checked.has(one))) {
      checkMicrophone(true).then((works): unknown => works || command("decline", { offer, reason: "technical" }, { quiet: true }));
    }
    checked = new Set(calls);
  });
}

/** The calls that need this browser's audio. */
const wanted = computed(() => chats.value.flatMap((chat) => {
  const call = activeCall(chat);
  return call && lineOf(chat)?.has_phone === false && !isIncoming(chat, call) ? [{ chat, id: call.id }] : [];
}));

function connect(chat: Chat, call: string): void {
  const own: Softphone = new Softphone((state) => phone === own && (audio.value = { call, state }));
  phone = own;
  audio.value = { call, state: "connecting" };
  own.mute(muted.peek() === call);
  const exchange = async (sdp: string): Promise<string> => (await post(chat, { action: "connect", sdp })).sdp ?? "";
  // Any failure is tried again for as long as the call is on.
  own.connect(exchange, chat.role.peek() === "monitor").catch((error: unknown) => error instanceof MicrophoneError && (microphoneProblem.value = "broken"));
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
      if (calls[0]) untracked(() => connect(calls[0].chat, calls[0].id));
    } else if (!calls.some(({ id }) => id === current.call)) {
      if (current.state === "closed") disconnect();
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
  const stops = [effect(watchMicrophone), screenOffers(), followCalls()];
  return () => stops.forEach((stop) => stop());
}
