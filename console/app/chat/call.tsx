// Click-to-call: the button, and the bar of a call in progress.

import { signal } from "@preact/signals";
import { Mic, MicOff, Phone, PhoneOff } from "lucide-preact";
import type { VNode } from "preact";
import { ok } from "../api/client";
import { MicrophoneError, Softphone, type SoftphoneState } from "../lib/softphone";
import { Button } from "../ui/button";
import { reasonText, t } from "./messages";
import { problemType, web } from "./session";
import { mayCall, showNote } from "./state";

const state = signal<SoftphoneState>("closed");
const isMuted = signal(false);
let phone: Softphone | undefined;

async function call(): Promise<void> {
  if (state.peek() !== "closed") return;
  let isPlaced = false;
  function follow(now: SoftphoneState): void {
    const hasFailed = isPlaced && now === "closed" && state.peek() === "connecting";
    state.value = now;
    if (!hasFailed) return;
    hangUp();
    showNote(t("call-no-audio"));
  }
  try {
    phone = new Softphone(follow);
    state.value = "connecting";
    isMuted.value = false;
    await phone.connect({ ice: () => ok(web.GET("/v1/web/call")), exchange: async (sdp) => (await ok(web.POST("/v1/web/call", { body: { sdp } }))).sdp });
    isPlaced = true;
  } catch (error) {
    showNote(error instanceof MicrophoneError ? t("call-no-microphone") : t("call-failed", { why: reasonText(problemType(error)) }));
  }
}

function hangUp(): void {
  // If this is lost, the server notices the closed connection.
  web.DELETE("/v1/web/call", { keepalive: true }).catch(() => {});
  state.value = "closed";
  phone?.close();
}

function toggleMute(): void {
  isMuted.value = !isMuted.peek();
  phone?.mute(isMuted.peek());
}

export const CallButton = (): VNode | null =>
  mayCall.value && state.value === "closed" ? <Button small id="call" icon={Phone} onClick={call}>{t("call")}</Button> : null;

export function CallBar(): VNode | null {
  if (state.value === "closed") return null;
  return (
    <div class="chat-card chat-call">
      <strong class="calling grow" role="status" data-state={state.value}>{t(`call-${state.value}`)}</strong>
      <Button id="mute" icon={isMuted.value ? MicOff : Mic} aria-pressed={isMuted.value} onClick={toggleMute}>{t(isMuted.value ? "call-unmute" : "call-mute")}</Button>
      <Button id="hang-up" kind="danger" icon={PhoneOff} onClick={hangUp}>{t("call-hang-up")}</Button>
    </div>
  );
}
