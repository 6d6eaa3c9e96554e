// Keeps the site, the server and the browser's storage up to date: what is unread, what was seen, and whether a chat is under way.

import { computed, effect, untracked } from "@preact/signals";
import { language } from "../lib/language";
import { itemText, visibleName } from "../lib/text";
import type { Item } from "../transcript/item";
import { withoutMarks } from "../transcript/markdown";
import type { Preview } from "../widget/protocol";
import { authorOf } from "./agents";
import { brand } from "./brand";
import { connect, followQueue, isLive, link, sendSeen } from "./connection";
import { isContinued, isReply } from "./contact";
import { anonymousSaved, hasNewReply, others } from "./identity";
import { t } from "./messages";
import { introduce, profile, sendProfile } from "./profile";
import { isEmbedded, settings, site, tellSite } from "./site";
import { agentNames, conversation, heading, isUnderWay, items, newest, outbox, saved, unreadAfter } from "./state";
import { isOpenInvitation, videoNotice } from "./video";

const RING_LATE_MS = 5_000;
const PREVIEW_LETTERS = 120;
/** A burst of items is handled once. */
const BURST_MS = 15;

let audio: AudioContext | undefined;
let lastView = "";
let reportedSeen: number | undefined;

/** An item's number, kept over page views. */
const mark = (name: string): number => Number(saved.get(name));

async function ring(): Promise<void> {
  const askedAt = performance.now();
  await (audio ??= new AudioContext()).resume();
  // Browsers hold sound back until the visitor uses the page, and by then it would be out of place.
  if (performance.now() - askedAt > RING_LATE_MS) return;
  const [tone, volume] = [new OscillatorNode(audio, { frequency: 880 }), new GainNode(audio, { gain: 0.15 })];
  volume.gain.setTargetAtTime(0, audio.currentTime, 0.12);
  tone.connect(volume).connect(audio.destination);
  tone.start();
  tone.stop(audio.currentTime + 0.6);
}

function previewOf(item?: Item): Preview | undefined {
  const notice = videoNotice.peek();
  if (notice && (!item || !isReply(item))) return { ...notice, dismiss: t("preview-dismiss") };
  if (!item || item.erased || !isReply(item)) return undefined;
  const letters = [...visibleName(item.file?.name ?? (item.ai ? withoutMarks(itemText(item)) : item.text))];
  const text = letters.slice(0, PREVIEW_LETTERS).join("") + (letters.length > PREVIEW_LETTERS ? "…" : "");
  return { id: `${item.at}.${item.n}`, author: authorOf(item), text, dismiss: t("preview-dismiss") };
}

function markSeen(): void {
  const n = newest.peek();
  if (n > mark("seen")) saved.set("seen", `${n}`);
  if (!isLive.peek() || reportedSeen === n) return;
  reportedSeen = n;
  sendSeen();
  const read = `read.${conversation.peek()}`;
  if (site.peek().visitor.identity && n > mark(read)) saved.set(read, `${n}`);
}

/** While `active` is stored, the next page view connects without being opened. It is cleared only once this one has caught up. */
function markActive(hasUnread: boolean): void {
  const isActive = isUnderWay.peek() || isContinued(items.peek()) || hasUnread || others.peek().some((one) => one.open) || outbox.commands.peek().length > 0;
  if (isActive) saved.set("active", `${Math.max(newest.peek(), mark("active"))}`);
  else if (isLive.peek() && newest.peek() >= mark("active")) saved.set("active", null);
}

function sync(): void {
  introduce();
  if (site.peek().open || saved.get("active") || anonymousSaved.get("active")) connect();
  if (site.peek().open && !document.hidden) markSeen();
  const seen = mark("seen");
  const unread = items.peek().filter((item) => item.n > seen && (isReply(item) || isOpenInvitation(item)));
  const count = unread.length + others.peek().filter(hasNewReply).length;
  if (unread.length) unreadAfter.value = seen;
  sendProfile();
  document.title = unread.length ? `(${unread.length}) ${heading.peek()}` : heading.peek();
  if (!isEmbedded) return;

  const last = unread.at(-1);
  if (last && last.n > mark("rung")) {
    saved.set("rung", `${last.n}`);
    if (settings.peek().sound !== "off") ring().catch(() => {});
  }
  markActive(count > 0);
  const view = { type: "view", label: t("title"), look: brand.peek(), unread: count, status: count ? t("unread", { count }) : "", preview: previewOf(last) } as const;
  if (JSON.stringify(view) !== lastView) tellSite(view);
  lastView = JSON.stringify(view);
}

function onChange<T>(read: () => T, act: (value: T) => unknown): void {
  const value = computed(read);
  effect(() => {
    const now = value.value;
    untracked(() => act(now));
  });
}

export function startSync(): void {
  let timer: number | undefined;
  function schedule(): void {
    timer ??= setTimeout(() => {
      timer = undefined;
      sync();
    }, BURST_MS);
  }
  onChange(() => [site, items, outbox.commands, link.state, others, profile, language, agentNames, videoNotice].map((one) => one.value), schedule);
  document.addEventListener("visibilitychange", schedule);
  onChange(() => link.state.value, (state) => state === "refused" && tellSite({ type: "error", detail: "session" }));
  // The site may renew an identity that was refused.
  onChange(() => site.value.visitor.identity, () => link.state.peek() === "refused" && link.start());
  onChange(() => site.value.queue, followQueue);
  // What was reported on a connection that broke may not have arrived.
  onChange(() => isLive.value, () => (reportedSeen = undefined));
  sync();
}
