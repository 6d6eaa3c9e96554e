// What the agent must know before writing: a colleague's note, whose conversation it is, and whether a reply gets through.

import { useComputed } from "@preact/signals";
import { AlarmClock, CircleCheck, Clock, Hourglass, type LucideIcon, StickyNote, TriangleAlert, Users } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { dateTime } from "../../lib/dates";
import { useLoad } from "../../lib/hooks";
import { richText } from "../../transcript/links";
import { Button } from "../../ui/button";
import type { Tone } from "../../ui/feedback";
import { isOnTelephone } from "../phone/lines";
import { dismiss } from "../state/actions";
import { advises, type Chat } from "../state/chat";
import { everyFiveSeconds } from "../state/clock";
import { isAsked } from "../state/outbox";
import { agentName } from "../state/people";
import { absentIn, sendsNoMail } from "../state/reach";
import { statusOf } from "../state/status";
import { about, isOwn, profileOf } from "../state/store";
import { t } from "../state/text";
import type { Item } from "../state/types";
import { claimCommand } from "./commands";

const MAILBOX_EVERY_MS = 30_000;

interface BannerProps {
  icon: LucideIcon;
  text: string;
  name: string;
  tone?: Tone;
  children?: ComponentChildren;
}

function Banner({ icon: Icon, text, name, tone = "plain", children }: BannerProps): VNode {
  return (
    <div class={`thread-banner notice ${tone}`} role="status" data-banner={name}>
      <Icon size={16} aria-hidden /><span>{text}</span>{children}
    </div>
  );
}

/** The note of whoever transferred the chat or invited this agent, until the agent writes. */
export function handoverNote(items: Item[]): Item | undefined {
  const arrival = items.findLastIndex((item) => ["assigned", "joined"].includes(item.kind) && isOwn(item.seat));
  if (arrival < 0 || items.slice(arrival + 1).some((item) => ["agent", "whisper"].includes(item.kind) && isOwn(item.seat))) return undefined;
  const note = items.slice(0, arrival).findLast((item) => ["whisper", "agent", "began", "pending"].includes(item.kind));
  return note?.kind === "whisper" && !note.ai ? note : undefined;
}

export function Handover({ chat }: { chat: Chat }): VNode | null {
  const note = chat.isServed.value ? handoverNote(chat.items.value) : undefined;
  if (!note?.seat || !note.text) return null;
  return (
    <div id="handover" role="note" tabindex={0}>
      <StickyNote size={16} aria-hidden />
      <div class="grow"><b>{t("note-from", { name: agentName(note.seat, note.at) })}</b><p><bdi>{richText(note.text)}</bdi></p></div>
    </div>
  );
}

function ReplyWindow({ chat }: { chat: Chat }): VNode | null {
  const state = useComputed(() => {
    const { left, until_ms } = chat.replies.value ?? about(chat).replies ?? {};
    if (until_ms && until_ms <= everyFiveSeconds()) return "closed";
    return left === 0 ? "spent" : left === 1 ? "last" : null;
  }).value;
  return state && <Banner name={`window-${state}`} icon={TriangleAlert} tone={state === "last" ? "warn" : "bad"} text={t(`window-${state}`)} />;
}

/** An address beside the thread suggests that replies go there. Where the inbox sends them, the transcript says how each fared. */
function NoMail({ chat }: { chat: Chat }): VNode | null {
  const inbox = absentIn.value === chat.conversation && profileOf(chat).email ? about(chat).channel : undefined;
  const { data } = useLoad(() => (inbox ? sendsNoMail(inbox) : false), [inbox], inbox ? MAILBOX_EVERY_MS : undefined);
  return data ? <Banner name="no-mail" icon={TriangleAlert} tone="warn" text={t("no-mail")} /> : null;
}

function Guest({ chat }: { chat: Chat }): VNode {
  const owner = chat.items.value.findLast((item) => item.kind === "assigned");
  const name = owner?.seat && !owner.ai ? agentName(owner.seat, owner.at) : t("agent-other");
  const joined = isOnTelephone(chat) ? "guest-on-call" : "guest-joined";
  return <Banner name="guest" icon={Users} tone="accent" text={t(advises(chat.role.value) ? "guest-advising" : joined, { name })} />;
}

export const ServedBanners = ({ chat }: { chat: Chat }): VNode => (
  <>
    {chat.role.value && <Guest chat={chat} />}
    {chat.isFollowUp.value && <Banner name="follow-up" icon={TriangleAlert} tone="warn" text={t("follow-up-no-reply")} />}
    <ReplyWindow chat={chat} />
    <NoMail chat={chat} />
  </>
);

function describe(chat: Chat): Omit<BannerProps, "children"> {
  const { name, seat, until } = statusOf(chat);
  if (isOwn(seat) && name === "snoozed" && until) return { name, icon: AlarmClock, tone: "accent", text: t("kept-snoozed", { time: dateTime(until) }) };
  if (isOwn(seat) && name === "pending") return { name, icon: Clock, tone: "accent", text: t("kept") };
  if (isOwn(seat) && name === "reserved") return { name, icon: Hourglass, tone: "warn", text: t("kept-reserved") };
  if (chat.phase.value === "ended") return { name: "ended", icon: CircleCheck, text: t(name === "ended" ? "status-ended" : "failure-claim-gone") };
  if (name === "waiting") return { name, icon: Hourglass, tone: "warn", text: t("status-waiting") };
  if (name === "ended") return { name, icon: CircleCheck, text: t("status-ended") };
  if (name === "automated" || name === "scheduled") return { name, icon: Clock, text: t(`status-${name}`) };
  return { name: "colleague", icon: Users, text: seat ? t("status-colleague", { name: agentName(seat) }) : t("status-other") };
}

/** Why the agent cannot write in a chat without a claim, and how they can get it. */
export function Unclaimed({ chat }: { chat: Chat }): VNode {
  const claim = claimCommand(chat);
  const isBusy = ["take", "pick"].some((type) => isAsked(type, "conversation", chat.conversation));
  return (
    <Banner {...describe(chat)}>
      {claim && <Button id={claim.id} kind="primary" small icon={claim.icon} disabled={isBusy} onClick={() => claim.run()}>{claim.label}</Button>}
      {chat.phase.value === "ended" && (
        <Button id="dismiss" small title="Alt E" onClick={() => dismiss(chat)}>{t(chat.hasLeftovers.value ? "discard" : "close")}</Button>
      )}
    </Banner>
  );
}
