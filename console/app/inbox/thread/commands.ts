// The desk's own commands. The panes add theirs to the same registry.

import {
  AlarmClock, ArrowDown, ArrowRightLeft, ArrowUp, Ban, Check, CircleCheck, CircleSlash, ClipboardCheck, Coffee, Hand, Keyboard, Link,
  MessageSquare, Moon, Play, RotateCcw, Ticket, Timer, UserPlus, X,
} from "lucide-preact";
import { accept, chooseDisposition, closeAs, dismiss, endChat, goAway, goReady, goToOverdue, lastClosed, pause, pick, reopenLast, take, wrapUp } from "../state/actions";
import type { Chat } from "../state/chat";
import type { CommandSource, InboxCommand } from "../state/commands";
import { isErased } from "../state/erasure";
import { hrefOfConversation, isInboxShown, openDialog, select, selected, step } from "../state/screen";
import { canSnooze, isAssignee, statusOf } from "../state/status";
import { catalogue, dispositionsOf, hasClaim, isAway, isOwn, nameOf, offers, ownChats, presence } from "../state/store";
import { labelOf, t } from "../state/text";
import { askWhyDeclined } from "./dialogs";
import { copyText } from "./wrap-up";

type Commands = ReturnType<CommandSource>;

/** How the agent can get a conversation that they have no claim on. */
export function claimCommand(chat: Chat): (InboxCommand & { id: string }) | undefined {
  if (hasClaim(chat) || !chat.contact) return undefined;
  const { name, seat } = statusOf(chat);
  const isKept = ["pending", "snoozed", "reserved"].includes(name);
  if (isKept && isOwn(seat)) return { id: "resume", label: t("kept-resume"), icon: Play, run: () => take(chat) };
  if (isKept && chat.listed.value?.hasTeamAccess) return { id: "take-over", label: t("take-over"), icon: Hand, run: () => take(chat) };
  const isListed = chat.phase.value === "preview" || chat.listed.value?.assignment?.status === "waiting";
  if (name === "waiting" && isListed) return { id: "pick", label: t("pick"), icon: Hand, run: () => pick(chat) };
  const mayReopen = name === "ended" && !isErased(chat) && !chat.origin.value;
  return mayReopen && (isAssignee(chat) || chat.source === "history") ? { id: "reopen", label: t("reopen"), icon: RotateCcw, run: () => take(chat) } : undefined;
}

const copyLink = (chat: Chat): Promise<void> => copyText(new URL(hrefOfConversation(chat.conversation), location.href).href);

/** What the thread's menu offers. */
export function chatCommands(chat: Chat): Commands {
  const isOwner = chat.isServed.value && !chat.role.value;
  return [
    canSnooze(chat) && { label: t("snooze"), keys: "Alt S", icon: AlarmClock, run: () => openDialog("snooze") },
    isOwner && { label: t("transfer"), keys: "Alt T", icon: ArrowRightLeft, run: () => openDialog("transfer") },
    isOwner && { label: t("invite-to"), keys: "Alt I", icon: UserPlus, run: () => openDialog("invite") },
    isOwner && catalogue.value.orders.length > 0 && { label: t("order-create"), icon: Ticket, run: () => openDialog("order") },
    Boolean(chat.conversation) && { label: t("copy-link"), icon: Link, run: () => copyLink(chat) },
    isOwner && { label: t("close-no-reply"), icon: CircleSlash, run: () => closeAs(chat, "no_reply_needed") },
    isOwner && { label: t("close-spam"), icon: Ban, run: () => closeAs(chat, "spam") },
  ];
}

function screenCommands(chat: Chat): Commands {
  const isWrappingUp = chat.phase.value === "wrap-up";
  const dispositions = isWrappingUp ? dispositionsOf(chat) : [];
  return [
    claimCommand(chat),
    ...chatCommands(chat),
    chat.isServed.value && { label: t(chat.role.value ? "leave-chat" : "end"), keys: "Alt E", icon: CircleCheck, run: () => endChat(chat) },
    !hasClaim(chat) && { label: t(chat.hasLeftovers.value ? "discard" : "close"), keys: "Alt E", icon: X, run: () => dismiss(chat) },
    isWrappingUp && { label: t("wrap-up"), keys: "Alt W", icon: ClipboardCheck, run: chooseDisposition },
    ...dispositions.map((one) => ({ label: `${t("in-wrap-up")}: ${labelOf(one, "wrap")}`, icon: ClipboardCheck, run: () => wrapUp(chat, one.code) })),
  ];
}

export function deskCommands(): Commands {
  const [chat, offer, closed] = [isInboxShown.value && selected.value, offers.value[0], lastClosed.value];
  return [
    offer && { label: t("accept"), keys: "Enter", icon: Check, run: () => accept(offer) },
    offer && { label: t("decline"), keys: "Esc", icon: X, run: () => askWhyDeclined(offer) },
    ...(chat ? screenCommands(chat) : []),
    closed && { label: t("reopen-name", { name: closed.name }), icon: RotateCcw, run: reopenLast },
    (presence.value !== "ready" || isAway.value) && { label: t("go-ready"), keys: "Alt R", icon: Play, run: goReady },
    { label: t("pause"), keys: "Alt P", icon: Coffee, run: () => openDialog("pause") },
    ...catalogue.value.pause.map((one) => ({ label: `${t("pause")}: ${labelOf(one, "pause")}`, icon: Coffee, run: () => pause(one.code) })),
    !isAway.value && { label: t("away"), icon: Moon, run: goAway },
    ...ownChats.value.map((one) => ({ label: t("go-to", { name: nameOf(one) }), icon: MessageSquare, run: () => select(one) })),
    { label: t("jump"), keys: "Alt J", icon: Timer, run: goToOverdue },
    { label: t("next-chat"), keys: "Alt ↓", icon: ArrowDown, run: () => step(1) },
    { label: t("previous-chat"), keys: "Alt ↑", icon: ArrowUp, run: () => step(-1) },
    { label: t("help"), keys: "F1", icon: Keyboard, run: () => openDialog("help") },
  ];
}
