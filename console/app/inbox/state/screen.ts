// What is open on the screen, and so where keys go. Only the agent changes that.
//
// A frame switches the chat or moves the focus only if it completes what the agent asked for, and nothing was typed since.

import { batch, effect, signal, untracked } from "@preact/signals";
import { hrefOf, navigate, route } from "../../lib/route";
import { type Chat, sameId } from "./chat";
import { outbox } from "./outbox";
import { chats, claimed, hasClaim, isRestored, ownChats } from "./store";

/** The chat on screen, in any phase. */
export const selected = signal<Chat | null>(null);
/** Whether the inbox is the section on screen. */
export const isInboxShown = signal(false);
/** Whether an exercise is on screen. The real desk then takes no keys. */
export const isPractising = signal(false);
/** The column that a phone shows. */
export const phonePane = signal<"list" | "thread">("list");
/** The name of the open dialog; there is one at a time. Whoever owns the name draws it. */
export const dialog = signal<string | null>(null);
/** Whether a narrow screen shows the customer panel over the thread. */
export const isDetailsOpen = signal(false);
/** Whether number keys choose a disposition. */
export const isChoosing = signal(false);
/** The first item that was unread when the chat on screen was opened. */
export const firstUnread = signal<number | null>(null);
/** The conversations that Alt ↓ and Alt ↑ step through, if the list shows more than the agent's own chats. */
export const stepThrough = signal<((by: 1 | -1) => void) | null>(null);

/** What the agent has asked for, whose answer may move the focus. */
export const intent = {
  /** The claim that they are closing, or the offer that may replace an ended chat. */
  awaited: null as string | null,
  /** The offer that they accepted with an empty field. What is typed from then on is for its customer. */
  opening: null as string | null,
  /** What was typed for that customer while there was no field. */
  ahead: "",
  /** Whether accepting has failed since the last message, so that the field may hold words for another customer. */
  strayed: false,
  /** The conversation that they are resuming, reopening or picking. */
  taking: null as string | null,
};

const isPageVisible = signal(!document.hidden);
document.addEventListener("visibilitychange", () => (isPageVisible.value = !document.hidden));
const phone = matchMedia("(max-width: 760px)");
export const isPhone = signal(phone.matches);
phone.addEventListener("change", () => (isPhone.value = phone.matches));

/** Whether the agent can see this chat now. */
export const isLookingAt = (chat: Chat): boolean =>
  chat === selected.value && isPageVisible.value && isInboxShown.value && (!isPhone.value || phonePane.value === "thread");

/** Runs once the current change is drawn, and before the next key. */
export const afterDraw = (action: () => unknown): void => queueMicrotask(() => queueMicrotask(action));

export const focusOn = (selector: string): void => afterDraw(() => document.querySelector<HTMLElement>(selector)?.focus());

export function dropIntent(): void {
  Object.assign(intent, { awaited: null, opening: null, taking: null });
}

export function openDialog(name: string): void {
  dropIntent();
  dialog.value = name;
}

/** Closes the dialog and the narrow screen's panel, and gives the keys back to the text field. */
export function closeDialog(): void {
  batch(() => {
    dialog.value = null;
    isChoosing.value = isDetailsOpen.value = false;
  });
  focusOn("#field");
}

/** Shows the customer panel, and puts the focus on one of its controls. */
export function openDetails(focus = "#details-close"): void {
  isDetailsOpen.value = true;
  isChoosing.value = false;
  focusOn(focus);
}

/** A conversation's address. It keeps the list's filters. */
export const hrefOfConversation = (conversation?: string): string =>
  hrefOf(conversation ? ["inbox", conversation] : ["inbox"], route.value.section === "inbox" ? Object.fromEntries(route.value.query) : {});

/** Puts a chat on screen without touching the focus or the address. */
export function show(chat: Chat | null): void {
  if (chat === selected.peek()) return;
  batch(() => {
    const unread = chat?.unread.peek() ? chat.items.peek().find((item) => item.kind === "customer" && item.n > chat.seen) : undefined;
    firstUnread.value = unread?.n ?? null;
    selected.value = chat;
  });
}

/** The agent opens a chat. Call it only for a click or a key. */
export function select(chat: Chat | null | undefined, how: "push" | "replace" = "push"): void {
  dropIntent();
  intent.strayed = false;
  batch(() => {
    show(chat ?? null);
    phonePane.value = chat ? "thread" : "list";
    navigate(hrefOfConversation(chat?.conversation), how);
  });
  closeDialog();
}

/** A phone goes back to the list. */
export function showList(): void {
  phonePane.value = "list";
  navigate(hrefOfConversation());
}

export function step(by: 1 | -1): void {
  const custom = stepThrough.peek();
  if (custom) return custom(by);
  const all = ownChats.peek();
  const at = all.findIndex((chat) => chat === selected.peek());
  if (all.length) select(all.at(at < 0 ? Math.min(by, 0) : (at + by) % all.length));
}

/** Drops the chats without a claim that hold nothing, and numbers the new ones. */
function tidy(): void {
  const isSending = (chat: Chat): boolean => outbox.value.some(({ frame, done }) => frame.claim === chat.claim.value && frame.text && !done);
  const kept = chats.value.filter((chat) => hasClaim(chat) || chat === selected.value || chat.hasLeftovers.value || isSending(chat));
  if (kept.length < chats.value.length) chats.value = kept;
  const own = ownChats.value;
  for (const chat of own) chat.number.value = chat.number.peek() ?? [1, 2, 3, 4, 5, 6, 7, 8, 9].find((n) => !own.some((one) => one.number.peek() === n));
}

function markRead(): void {
  const chat = selected.value;
  if (!chat || !isLookingAt(chat)) return;
  chat.seen = Math.max(chat.seen, chat.n.value);
  if (chat.unread.value) chat.unread.value = 0;
}

/** With nothing on screen a chat is shown, but it does not take the focus. */
function showFirst(): void {
  const first = claimed.value[0];
  if (!selected.value && first) untracked(() => show(first));
}

export const isNamedInAddress = (chat: Chat | null): boolean => sameId(route.peek().parts[0], chat?.conversation);

/** Keeps the screen in order, until the returned function is called. */
export function startScreen(): () => void {
  const stops = [showFirst, tidy, markRead].map((keep) => effect(() => void (isRestored.value && keep())));
  return () => stops.forEach((stop) => stop());
}
