// Sound and browser notifications for offers, messages and mentions.

import { effect, signal, untracked } from "@preact/signals";
import { hrefOf, navigate } from "../lib/route";
import { browserStore, isPracticeFrame } from "../lib/storage";
import { toast } from "../ui/feedback";
import { chooseList } from "./list/filters";
import { unreadMentions } from "./list/mentions";
import { t } from "./list/messages";
import { startLists } from "./list/sources";
import { chime } from "./phone/ringer";
import type { Chat } from "./state/chat";
import { isInboxShown, isLookingAt, select } from "./state/screen";
import { alerts, chatOf, chats } from "./state/store";

type Kind = "offer" | "message" | "mention";

/** A conversation's items arrive together when it returns. Only what is still unread after this long is news. */
const SETTLE_MS = 250;
const SOUND_GAP_MS = 1_000;
const TONES_HZ = { offer: [660, 880], message: [587], mention: [784, 587] };

export const hasSound = signal(browserStore.get("desk.sound") !== "0");
const wantsNotices = signal(browserStore.get("desk.notices") !== "0");
export const permission = signal<NotificationPermission | "unsupported">(globalThis.Notification?.permission ?? "unsupported");
export const hasNotices = (): boolean => permission.value === "granted" && wantsNotices.value;

let soundedAt = -SOUND_GAP_MS;
const shown = new Map<Kind, Notification>();

function sound(kind: Kind): void {
  if (!hasSound.peek() || (kind !== "offer" && performance.now() - soundedAt < SOUND_GAP_MS)) return;
  soundedAt = performance.now();
  chime(TONES_HZ[kind]);
}

function notice(kind: Kind, chat?: Chat): void {
  permission.value = globalThis.Notification?.permission ?? "unsupported";
  if (!hasNotices()) return;
  try {
    shown.get(kind)?.close();
    // Never a customer's name or words: it shows on locked screens.
    const notification = new Notification(t(`notice-${kind}`), { tag: `tidegate-${kind}` });
    notification.onclick = () => {
      focus();
      notification.close();
      if (kind === "mention") chooseList("mentions");
      if (chat && chats.peek().includes(chat)) select(chat);
      else if (!isInboxShown.peek()) navigate(hrefOf(["inbox"]));
    };
    shown.set(kind, notification);
  } catch {
    // Phones allow notifications only from a service worker.
  }
}

function announce(kind: Kind, chat?: Chat): void {
  // A sound always means a real customer.
  if (isPracticeFrame) return;
  sound(kind);
  if (document.hidden || !document.hasFocus()) notice(kind, chat);
}

function closeNotices(): void {
  for (const notification of shown.values()) notification.close();
  shown.clear();
}

export function toggleSound(): void {
  hasSound.value = !hasSound.peek();
  browserStore.set("desk.sound", hasSound.peek() ? "1" : "0");
  sound("offer");
}

export async function toggleNotices(): Promise<void> {
  const isOn = !hasNotices();
  if (isOn && permission.peek() !== "unsupported") permission.value = await Notification.requestPermission();
  wantsNotices.value = isOn;
  browserStore.set("desk.notices", isOn ? "1" : "0");
}

/** Returns the function that stops them. */
export function startNotifications(): () => void {
  let isStopped = false;
  const settled = (action: () => unknown): unknown => setTimeout(() => isStopped || action(), SETTLE_MS);
  const mentioned = new Set<string>();

  function onAlert(kind: "offer" | "message", chat?: Chat): void {
    if (kind === "offer" || !chat) announce(kind, chat);
    else settled(() => chat.unread.peek() > 0 && !isLookingAt(chat) && announce("message", chat));
  }

  /** Those that came while the agent was signed out are announced too. */
  function onMentions(): void {
    const fresh = [...unreadMentions.value.values()].filter(({ conversation, at }) => !mentioned.has(`${conversation}/${at}`));
    for (const { conversation, at } of fresh) mentioned.add(`${conversation}/${at}`);
    untracked(() => {
      if (fresh.map(({ conversation }) => chatOf(conversation)).every((chat) => chat && isLookingAt(chat))) return;
      toast(t("notice-mention"));
      announce("mention");
    });
  }

  // Only the lists know of a woken conversation without a claim, so they run in every section too.
  const stops = [alerts.on(onAlert), effect(onMentions), startLists()];
  addEventListener("focus", closeNotices);
  return () => {
    isStopped = true;
    for (const stop of stops) stop();
    removeEventListener("focus", closeNotices);
    closeNotices();
  };
}
