// The chat's head: logo, name, availability, and what the customer can do beside writing.

import { ALargeSmall, Languages, LogOut, MessagesSquare, X } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { base } from "../api/client";
import { dateTime } from "../lib/dates";
import { toggleLanguage } from "../lib/language";
import { useBlobAddress } from "../transcript/file";
import { Button, IconButton } from "../ui/button";
import { toggleElder } from "./actions";
import { agentName } from "./agents";
import { CallButton } from "./call";
import { isLive } from "./connection";
import { lastOf } from "./contact";
import { choose, hasNewReply, type OtherChat, others } from "./identity";
import { t } from "./messages";
import { isEmbedded, logo, tellSite } from "./site";
import { closed, face, hasUnsent, heading, isElder, isStaffed, isUnderWay, isWithAi, items, stage } from "./state";
import { TranscriptButton } from "./transcript-mail";
import { hasVideo, VideoButton } from "./video";

function Logo(): VNode {
  const address = useBlobAddress(logo.value) ?? (face.value.logo && base + face.value.logo);
  const [broken, setBroken] = useState<string>();
  if (address && address !== broken) return <img class="chat-logo" src={address} alt="" onError={() => setBroken(address)} />;
  return <span class="chat-logo"><MessagesSquare size={20} aria-hidden /></span>;
}

function availability(): string | undefined {
  if (!isLive.value) return undefined;
  if (stage.value === "serving") return isWithAi.value ? "ai" : "agent";
  return closed.value ? "closed" : isStaffed.value === undefined ? undefined : isStaffed.value ? "online" : "away";
}

export function Header({ onLeave }: { onLeave(): void }): VNode {
  const state = availability();
  const name = state === "agent" && agentName(lastOf(items.value, "assigned"));
  const isBilingual = (face.value.languages?.length ?? 2) > 1;
  return (
    <header class="chat-header">
      <div class="chat-title">
        <Logo />
        <div class="grow">
          <h1><bdi>{heading.value}</bdi></h1>
          <p class="chat-availability" data-state={state}>{name ? t("availability-named", { name }) : state && t(`availability-${state}`)}</p>
        </div>
      </div>
      <div class="chat-tools">
        {!hasVideo.value && <CallButton />}
        <VideoButton />
        {face.value.elder_mode !== false && <Button small id="elder" icon={ALargeSmall} onClick={toggleElder}>{t(isElder.value ? "elder-off" : "elder")}</Button>}
        {isBilingual && <Button small id="language" icon={Languages} onClick={toggleLanguage}>{t("language")}</Button>}
        {isUnderWay.value && <TranscriptButton />}
        {isUnderWay.value && <Button small id="leave" icon={LogOut} onClick={onLeave}>{t("leave")}</Button>}
      </div>
      {isEmbedded && <IconButton id="close" icon={X} label={t("close")} onClick={() => tellSite({ type: "close" })} />}
    </header>
  );
}

/** A signed-in customer's other conversations. Switching waits for unsent messages, which belong to this one. */
export function OtherChats(): VNode | null {
  if (!others.value.length) return null;
  const news = <> · <b>{t("new-reply")}</b></>;
  function open({ conversation }: OtherChat): void {
    choose(conversation);
    location.reload();
  }
  return (
    <details id="others" class="chat-others">
      <summary>{t("others")} ({others.value.length}){others.value.some(hasNewReply) && news}</summary>
      {others.value.map((other) => (
        <Button key={other.conversation} data-conversation={other.conversation} disabled={hasUnsent.value} onClick={() => open(other)}>
          {dateTime(other.at)}{hasNewReply(other) && news}
        </Button>
      ))}
    </details>
  );
}
