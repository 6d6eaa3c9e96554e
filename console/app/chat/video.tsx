// The customer's side of video and screen sharing.

import { computed, signal } from "@preact/signals";
import { Video } from "lucide-preact";
import type { VNode } from "preact";
import { ok } from "../api/client";
import type { Item } from "../transcript/item";
import { Button } from "../ui/button";
import { openVideo } from "../video/items";
import { t } from "../video/messages";
import { Panel } from "../video/panel";
import { current, isSupported, type Party } from "../video/session";
import { authorOf } from "./agents";
import { lastOf } from "./contact";
import { renewSession, web } from "./session";
import { face, isWithAi, items, stage } from "./state";

const party: Party = {
  side: "customer",
  items,
  problem: signal(undefined),
  async post(body) {
    await renewSession();
    return ok(web.POST("/v1/web/video", { body, keepalive: body.action === "end" }));
  },
};
const isChoosing = signal(false);
const open = computed(() => openVideo(items.value));
const isWithPerson = (): boolean => stage.value === "serving" && !isWithAi.value;
const agent = (): string => authorOf(lastOf(items.value, "assigned") ?? {});

export const hasVideo = computed(() => !!current.value || !!open.value);

/** What a closed widget shows: that the agent asks for video, or that this page is sharing. */
export const videoNotice = computed(() => {
  const isAsked = !current.value && open.value?.by === "agent" && !open.value.isAccepted;
  const id = isAsked ? "invited" : current.value && (current.value.tracks.value.screen ? "sharing" : "stage-live");
  return id ? { id: `${id}.${open.value?.n}`, author: t("title"), text: t(id, { name: agent() }) } : undefined;
});

export const isOpenInvitation = (item: Item): boolean => item.n === open.peek()?.n && item.by === "agent";

export function videoText({ event, by, why }: Item): string | undefined {
  const id = [`event-${event}-${why ?? by}`, `event-${event}`].find(t.has);
  return id && t(id);
}

export function VideoButton(): VNode | null {
  const isOffered = face.value.video && isSupported() && isWithPerson() && !hasVideo.value && lastOf(items.value, "call")?.event !== "started";
  return isOffered ? <Button small id="video" icon={Video} onClick={() => (isChoosing.value = true)}>{t("video")}</Button> : null;
}

export const VideoPanel = (): VNode | null => (isWithPerson() ? <Panel party={party} name={agent()} isChoosing={isChoosing} /> : null);
