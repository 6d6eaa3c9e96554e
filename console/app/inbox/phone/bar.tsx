// A call's state and controls: above its thread, and in a small dock while the agent looks at something else.

import {
  ArrowLeftRight, Disc, Grid3x3, type LucideIcon, MessageSquare, Mic, MicOff, Pause, Phone, PhoneCall, PhoneForwarded, PhoneIncoming, PhoneOff, Play, Undo2,
  Users,
} from "lucide-preact";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { duration } from "../../lib/format";
import { visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { type Chat, supervises } from "../state/chat";
import { everySecond } from "../state/clock";
import { useCommands } from "../state/commands";
import { isLookingAt, select } from "../state/screen";
import { chats, nameOf } from "../state/store";
import { answer, audio, isIncoming, isMuted, microphoneProblem, toggleMute } from "./audio";
import type { Call } from "./call";
import { control, stateOf, useCallState } from "./control";
import { Keypad, KEYS } from "./keypad";
import { activeCall, callOf, isOnTelephone, lineOf } from "./lines";
import { t } from "./messages";
import { mayCallOutside, openOutside } from "./outside";
import "./phone.css";

type Action = Schemas["DeskCallCommandControl"]["action"];

interface Control {
  id: string;
  label: string;
  icon: LucideIcon;
  run(): unknown;
  isPressed?: boolean;
  /** It is shown with its label, in this colour. */
  tone?: "plain" | "answer" | "hang-up";
}

const DOCKED = ["answer", "decline", "mute", "hold", "hang-up"];

function statusOf(chat: Chat, call: Call): string {
  if (isIncoming(chat, call)) return "incoming";
  const link = lineOf(chat)?.has_phone ? "phone" : audio.value?.call === call.id && audio.value.state;
  if (link !== "live" && link !== "phone") return "connecting";
  return call.isRinging ? "ringing" : call.isHeld ? "held" : supervises(chat.role.value) ? String(chat.role.value) : link;
}

function controlsOf(chat: Chat, call: Call): Control[] {
  const [role, isSilent, { outside, merged }] = [chat.role.value, isMuted(call), stateOf(call)];
  const isConsulting = outside ? outside.answered && !merged : call.colleague === "consult" && !merged;
  const sends = (id: string, action: Action, icon: LucideIcon, more?: Partial<Control>): Control =>
    ({ id, label: t(`call-${action}`), icon, run: () => control(chat, { action }), ...more });
  if (isIncoming(chat, call)) {
    return [
      { id: "answer", label: t("call-answer"), icon: Phone, tone: "answer", run: () => answer(call) },
      sends("decline", "hang_up", PhoneOff, { label: t("call-decline"), tone: "hang-up" }),
    ];
  }
  return [
    role !== "monitor" && { id: "mute", label: t(isSilent ? "call-unmute" : "call-mute"), icon: isSilent ? MicOff : Mic, isPressed: isSilent, run: () => toggleMute(chat, call) },
    !role && (!outside || merged) && sends("hold", call.isHeld ? "resume" : "hold", call.isHeld ? Play : Pause, { isPressed: call.isHeld }),
    !role && lineOf(chat)?.records && sends("record", call.isPaused ? "resume_recording" : "pause_recording", Disc, { isPressed: call.isPaused }),
    mayCallOutside(chat) && { id: "outside", label: t("outside"), icon: PhoneForwarded, run: () => openOutside(chat) },
    !role && outside && sends("cancel-outside", "cancel_outside", Undo2, { tone: "plain" }),
    !role && !outside && Boolean(call.colleague) && sends("end-consultation", "cancel_outside", Undo2, { tone: "plain", label: t("call-end-consultation") }),
    !role && (outside ? !outside.transferring && isOnTelephone(chat) : Boolean(call.colleague)) && sends("transfer", "transfer", PhoneForwarded, { tone: "plain" }),
    !role && outside && isConsulting && sends("swap", "swap", ArrowLeftRight, { tone: "plain", label: t(outside.held ? "call-swap-outside" : "call-swap-customer") }),
    !role && isConsulting && sends("merge", "merge", Users, { tone: "plain" }),
    // With an outside party, hanging up would complete the transfer, which has a button of its own.
    (Boolean(role) || !outside) && sends("hang-up", "hang_up", PhoneOff, { label: t(role || call.colleague ? "call-leave" : "call-hang_up"), tone: "hang-up" }),
  ].filter((one) => !!one);
}

function ControlButton({ control: { label, icon, run, isPressed, tone }, ...rest }: { control: Control; id?: string; "data-control"?: string }): VNode {
  if (tone) return <Button {...rest} class={`phone-${tone}`} icon={icon} onClick={run}>{label}</Button>;
  return <IconButton {...rest} kind="plain" icon={icon} label={label} aria-pressed={isPressed} onClick={run} />;
}

const Timer = ({ since }: { since: number }): VNode => <time>{duration(everySecond() - since)}</time>;

function OutsideParty({ call }: { call: Call }): VNode | null {
  const { outside, merged } = stateOf(call);
  if (!outside) return null;
  const state = outside.transferring ? "transferring" : !outside.answered ? "ringing" : outside.held ? "held" : merged ? "merged" : "talking";
  return <span role="status" data-outside={state}>{t(`outside-${state}`, { number: visibleName(outside.number) })}</span>;
}

function Status({ state, call, name }: { state: string; call: Call; name?: string }): VNode {
  const Icon = state === "incoming" ? PhoneIncoming : state === "held" ? Pause : PhoneCall;
  return (
    <>
      <span class="phone-sign"><Icon size={16} aria-hidden /></span>
      <div class="phone-status">
        {name && <bdi class="ellipsis">{name}</bdi>}
        <span>
          <strong role={state === "incoming" ? "alert" : "status"}>{t(`call-state-${state}`)}</strong>
          {state !== "incoming" && <Timer since={call.since} />}
          {call.isPaused && <span class="hint">{t("call-item-recording_paused")}</span>}
        </span>
        {state === "connecting" && microphoneProblem.value && <span role="alert">{t("call-no-microphone")}</span>}
        <OutsideParty call={call} />
      </div>
    </>
  );
}

function Tones({ chat }: { chat: Chat }): VNode {
  const [typed, setTyped] = useState("");
  // One after the other, so that fast keys arrive in order.
  const queue = useRef<Promise<unknown>>(Promise.resolve());
  function press(key: string): void {
    setTyped((before) => (before + key).slice(-24));
    queue.current = queue.current.then(() => control(chat, { action: "key", key }));
  }
  function onKey(event: KeyboardEvent): void {
    if (!KEYS.includes(event.key) || event.altKey || event.ctrlKey || event.metaKey || event.repeat) return;
    event.preventDefault();
    press(event.key);
  }
  return <div class="phone-tones" onKeyDown={onKey}><output>{typed}</output><Keypad onKey={press} /></div>;
}

export function CallBar({ chat }: { chat: Chat }): VNode | null {
  const [keypadOf, setKeypadOf] = useState("");
  const call = chat.isServed.value && callOf(chat);
  if (!call) return null;
  if (call.hasEnded) {
    if (chat.role.value || !call.number || !lineOf(chat)?.dials) return null;
    return (
      <div class="call phone-bar" data-state="over">
        <span class="phone-sign"><PhoneOff size={16} aria-hidden /></span>
        <strong>{t("call-item-ended")}</strong>
        {/* Not where Hang up was: the customer may end the call just before that click. */}
        <Button id="call-dial" icon={Phone} onClick={() => control(chat, { action: "dial" })}>{t("call-dial")}</Button>
      </div>
    );
  }
  const [state, controls, hasKeypad] = [statusOf(chat, call), controlsOf(chat, call), keypadOf === call.id];
  if (!chat.role.value && state !== "incoming") {
    controls.splice(controls[1]?.id === "hold" ? 2 : 1, 0, { id: "keypad", label: t("call-keypad"), icon: Grid3x3, isPressed: hasKeypad, run: () => setKeypadOf(hasKeypad ? "" : call.id) });
  }
  function closeKeypad(event: KeyboardEvent): void {
    if (event.key !== "Escape" || !hasKeypad) return;
    event.preventDefault();
    setKeypadOf("");
    document.getElementById("call-keypad")?.focus();
  }
  return (
    <div class="call phone-bar" data-state={state} role="group" aria-label={t("call")} onKeyDown={closeKeypad}>
      <Status state={state} call={call} />
      <div class="phone-controls">{controls.map((one) => <ControlButton key={one.id} id={`call-${one.id}`} control={one} />)}</div>
      {hasKeypad && <Tones chat={chat} />}
    </div>
  );
}

function Docked({ chat, call }: { chat: Chat; call: Call }): VNode | null {
  const [state, controls] = [statusOf(chat, call), controlsOf(chat, call)];
  useCallState(chat);
  useCommands(() => controls.map(({ label, icon, run }) => ({ label: `${t("call")}: ${label}`, icon, run })));
  if (isLookingAt(chat)) return null;
  return (
    <section class="phone-bar" data-state={state} aria-label={t("call")}>
      <Status state={state} call={call} name={nameOf(chat)} />
      <div class="phone-controls">
        {!supervises(chat.role.value) && <IconButton kind="plain" data-control="open" icon={MessageSquare} label={t("call-open")} onClick={() => select(chat)} />}
        {controls.filter(({ id }) => DOCKED.includes(id)).map((one) => <ControlButton key={one.id} data-control={one.id} control={one} />)}
      </div>
    </section>
  );
}

export function CallDock(): VNode {
  return (
    <div class="phone-dock">
      {chats.value.map((chat) => {
        const call = activeCall(chat);
        return call && <Docked key={chat.id} chat={chat} call={call} />;
      })}
    </div>
  );
}
