// The agent's side of video: one customer at a time, on hold whenever another conversation is on screen.

import { effect, signal, untracked } from "@preact/signals";
import { Video } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { ok } from "../api/client";
import { desk } from "../api/session";
import { isIncoming } from "../inbox/phone/audio";
import { activeCall } from "../inbox/phone/lines";
import type { Chat } from "../inbox/state/chat";
import { isConnected } from "../inbox/state/connection";
import { hrefOfConversation, isDetailsOpen, isInboxShown, isPractising, phonePane, selected } from "../inbox/state/screen";
import { alerts, chats, nameOf } from "../inbox/state/store";
import { useLoad } from "../lib/hooks";
import { isPracticeFrame } from "../lib/storage";
import { Button, IconButton } from "../ui/button";
import { openVideo } from "./items";
import { t } from "./messages";
import { Panel, SourceButton } from "./panel";
import { client, current, type Party, reportEnd } from "./session";

const parties = new WeakMap<Chat, Party>();
const isChoosing = signal(false);

function partyOf(chat: Chat): Party {
  const conversation = chat.conversation.padStart(32, "0");
  const post: Party["post"] = (command) => ok(desk.POST("/v1/desk/video", { body: { ...command, conversation }, keepalive: command.action === "end" }));
  const party = parties.get(chat) ?? { side: "agent", items: chat.items, problem: signal(undefined), post };
  parties.set(chat, party);
  return party;
}

const owns = (chat: Chat): boolean => chat.isServed.value && !chat.role.value;
const isInVideo = (chat: Chat): boolean => current.value?.party === partyOf(chat);

/** A call that only rings does not count, or one customer could interrupt another's video. */
function isTalking(chat: Chat): boolean {
  const call = activeCall(chat);
  return !!call && !isIncoming(chat, call);
}

function isAsked(chat: Chat): boolean {
  const open = owns(chat) ? openVideo(chat.items.value) : undefined;
  return open?.by === "customer" && !open.isAccepted;
}

function followScreen(): void {
  const [session, chat] = [current.value, chats.value.find(isInVideo)];
  if (!session) return;
  if (!chat || !owns(chat)) return untracked(() => session.end("lost"));
  session.isHeld.value = (!!selected.value && selected.value !== chat) || isPractising.value || chats.value.some(isTalking);
  // The shared window may show the other customer's record by the time the agent returns.
  if (session.isHeld.peek()) session.turnOff("screen");
}

/** An agent has one desk, so a video that this page does not hold was left behind by a reload. */
function endOrphans(): void {
  for (const chat of isConnected.value ? chats.value.filter(owns) : []) {
    const [open, party] = [openVideo(chat.items.value), partyOf(chat)];
    if (open && open.n !== party.ended && !isAsked(chat) && !isInVideo(chat)) untracked(() => reportEnd(party, open.n, "lost"));
  }
}

function start(): () => void {
  const stops = [
    effect(followScreen),
    effect(endOrphans),
    () => current.peek()?.end("lost"),
  ];
  return () => stops.forEach((stop) => stop());
}

export function VideoButton({ chat }: { chat: Chat }): VNode | null {
  const mayAsk = owns(chat) && isConnected.value && !isPracticeFrame;
  const status = useLoad(() => (mayAsk ? partyOf(chat).post({ action: "status", client }) : undefined), [chat, mayAsk]);
  if (!mayAsk || !status.data?.available) return null;
  const isOpen = isInVideo(chat) || !!openVideo(chat.items.value);
  return <IconButton id="video" icon={Video} label={t("title")} disabled={isOpen} onClick={() => (isChoosing.value = true)} />;
}

export const VideoPanel = ({ chat }: { chat: Chat }): VNode | null =>
  owns(chat) ? <Panel party={partyOf(chat)} name={nameOf(chat)} isChoosing={isChoosing} isBusy={!!current.value || chats.value.some(activeCall)} /> : null;

function uncover(): void {
  isDetailsOpen.value = false;
  phonePane.value = "thread";
}

function Reminder({ chat }: { chat: Chat }): VNode {
  const session = isInVideo(chat) ? current.value : undefined;
  const state = !session ? "invited" : session.isHeld.value ? "holding" : "stage-live";
  const isSelected = state !== "holding" && isInboxShown.value && selected.value === chat;
  useEffect(() => void (state === "invited" && alerts.emit("message", chat)), [chat, state]);
  return (
    <div class="video-card video-controls video-dock" data-reminder={state} data-selected={isSelected || undefined}>
      <Video size={16} aria-hidden />
      <p role="status">{t(state, { name: nameOf(chat) })}{session?.tracks.value.screen && <b> · {t("sharing")}</b>}</p>
      <a id="video-return" class="button small" href={hrefOfConversation(chat.conversation)} onClick={() => isSelected && uncover()}>{t("return")}</a>
      {session && <SourceButton id="video-dock-microphone" session={session} source="microphone" />}
      {session && <Button id="video-dock-end" small kind="danger" onClick={() => session.end("stopped")}>{t("end")}</Button>}
    </div>
  );
}

/** Videos and requests that are not on screen. Mount it once, for as long as the desk is open: the video ends with it. */
export function VideoBar(): VNode {
  useEffect(start, []);
  return <div>{chats.value.filter((chat) => isInVideo(chat) || isAsked(chat)).map((chat) => <Reminder key={chat.id} chat={chat} />)}</div>;
}
