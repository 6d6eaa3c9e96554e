// What the agent does, by mouse, key or command bar, and how the node's answers complete it.

import { batch, signal } from "@preact/signals";
import type { Problem } from "../../api/client";
import { toast } from "../../ui/feedback";
import { advises, type Chat, sameId } from "./chat";
import { connect, linkState } from "./connection";
import { command, isAsked, refusals, sendFrame } from "./outbox";
import { closeDialog, dialog, dropIntent, focusOn, intent, isChoosing, isInboxShown, select, selected } from "./screen";
import { isAssignee } from "./status";
import { chatOf, chats, claimed, frames, hasClaim, isRestored, nameOf, offers, phaseChanges, presence } from "./store";
import { t, whyText } from "./text";
import type { Offer, Unsent } from "./types";

const TYPING_EVERY_MS = 2_000;
/** A message that arrived less than this before a press was not read yet. */
const READ_MS = 1_000;

type Answer = Promise<Problem | null>;
export type Target = { queue: string } | { seat: string };
export type CloseReason = "spam" | "no_reply_needed";

/** The conversation that the agent last ended or snoozed, if they can take it back. */
export const lastClosed = signal<{ conversation: string; contact: string; name: string } | null>(null);

export function accept(offer: Offer): void {
  if (isAsked("accept", "offer", offer.offer)) return;
  const chat = selected.peek();
  if (!chat?.draft.peek()) {
    Object.assign(intent, { opening: offer.offer, ahead: "" });
    document.getElementById("field")?.focus();
  } else if (!hasClaim(chat) || !isInboxShown.peek()) intent.awaited = offer.offer;
  else toast(t("accepted-behind", { name: nameOf(chat) }));
  command("accept", { offer: offer.offer });
}

export function decline(offer: Offer, reason: string): void {
  closeDialog();
  command("decline", { offer: offer.offer, reason });
}

function setPresence(fields: { state: "ready" } | { state: "paused"; reason: string }): void {
  closeDialog();
  // A supervisor can sign out an agent whose desk is open, and so can a lease that ends on one node as the desk returns on another.
  if (presence.peek() === "signed_out" && isRestored.peek() && linkState.peek() === "live") connect();
  command("presence", fields);
}

export function goReady(): void {
  setPresence({ state: "ready" });
}

export function pause(reason: string): void {
  setPresence({ state: "paused", reason });
}

export function goAway(): void {
  closeDialog();
  command("away", { away: true });
}

let typedAt = -TYPING_EVERY_MS;

/** The agent has changed the text field. It saves the draft and tells the customer that somebody is typing. */
export function wrote(chat: Chat, text: string): void {
  chat.setDraft(text);
  intent.awaited = intent.taking = null;
  isChoosing.value = false;
  const isForCustomer = chat.isServed.peek() && !chat.internal.peek() && !chat.isUndecided.peek() && !intent.opening;
  if (!text || !isForCustomer || performance.now() - typedAt <= TYPING_EVERY_MS) return;
  typedAt = performance.now();
  sendFrame({ type: "typing", claim: chat.claim.peek() });
}

/** Whether the field is for colleagues from now on, or for the customer. */
export function writeTo(chat: Chat, internal: boolean): void {
  if (!chat.isServed.peek() || (!internal && advises(chat.role.peek()))) return;
  batch(() => {
    // Text that was held back for this choice goes along.
    if (internal && chat.isUndecided.peek()) {
      chat.drafts.note.value = chat.drafts.reply.peek();
      chat.drafts.reply.value = "";
    }
    chat.internal.value = internal;
  });
  closeDialog();
}

export const isOpening = (): boolean => offers.peek().some((offer) => offer.offer === intent.opening);

/** Ask before sending what is in the field. If it might reach the wrong reader, the agent is told why and the answer is false. */
export function maySend(chat: Chat): boolean {
  function refuse(text: string): false {
    toast(text, "warn");
    return false;
  }
  if (isOpening()) return refuse(t("offer-accepting"));
  if (!chat.isServed.peek()) return refuse(t("failure-not-open"));
  if (chat.isUndecided.peek()) return refuse(t("choose-reader"));
  if (chat.isFollowUp.peek() && !chat.internal.peek()) return refuse(t("follow-up-no-reply"));
  if (!intent.opening && !intent.strayed) return true;
  Object.assign(intent, { opening: null, strayed: false });
  return refuse(t("accept-failed-check", { name: nameOf(chat) }));
}

/** Sends text to the customer. It leaves the draft alone. */
export function sendReply(chat: Chat, text: string): void {
  if (!chat.isServed.peek() || !text.trim()) return;
  if (chat.isFollowUp.peek()) return toast(t("follow-up-no-reply"), "warn");
  // The node learns what was made of its suggestion.
  const draft = chat.editedHint !== null && chat.hint.peek()?.n === chat.editedHint ? { draft: chat.editedHint } : {};
  command("send", { claim: chat.claim.peek(), text: text.trim(), ...draft });
  chat.hint.value = chat.editedHint = null;
}

export function sendNote(chat: Chat, text: string): void {
  if (chat.isServed.peek() && text.trim()) command("whisper", { claim: chat.claim.peek(), text: text.trim() });
}

export function dismissHint(chat: Chat): void {
  const hint = chat.hint.peek();
  if (hint) sendFrame({ type: "dismiss", claim: chat.claim.peek(), n: hint.n });
  chat.hint.value = null;
}

export function discardUnsent(chat: Chat, unsent: Unsent): void {
  chat.unsent.value = chat.unsent.peek().filter((one) => one !== unsent);
}

/** Sends a refused message again, to the reader whom it was written for. */
export function retryUnsent(chat: Chat, unsent: Unsent): void {
  if (!chat.isServed.peek()) return;
  discardUnsent(chat, unsent);
  command(unsent.kind === "reply" ? "send" : "whisper", { claim: chat.claim.peek(), text: unsent.text });
}

/** Whether the customer wrote again while the agent was reaching for the button. */
function hasJustWritten(chat: Chat): boolean {
  const messages = chat.items.peek().filter((item) => item.kind === "customer" || (item.kind === "agent" && !item.ai));
  const isNew = chat.arrivedAt !== undefined && performance.now() - chat.arrivedAt < READ_MS;
  return isNew && messages.at(-1)?.kind === "customer" && messages.some((item) => item.kind === "agent");
}

/** Sends a command that closes a chat. If that is on screen, the answer moves on from it. */
function finish(chat: Chat, type: string, fields: object = {}): Answer {
  if (chat === selected.peek()) intent.awaited = chat.claim.peek();
  return command(type, { claim: chat.claim.peek(), ...fields });
}

async function finishServed(chat: Chat, type: string, fields?: object): Answer {
  if (!chat.isServed.peek() || isAsked(type, "claim", chat.claim.peek())) return { type: "not-open" };
  if (hasJustWritten(chat)) {
    toast(t(type === "snooze" ? "snooze-new-message" : "end-new-message"), "warn");
    return { type: "unfit" };
  }
  // A ticket that has ended is reopened only by its customer.
  const closed = isAssignee(chat) && (type === "snooze" || !chat.origin.peek()) ? { conversation: chat.conversation, contact: chat.contact, name: nameOf(chat) } : null;
  const problem = await finish(chat, type, fields);
  if (!problem) lastClosed.value = closed;
  return problem;
}

export const endChat = (chat: Chat): Answer => finishServed(chat, "end");
export const closeAs = (chat: Chat, reason: CloseReason): Answer => finishServed(chat, "close", { reason });
/** Without a duration, until the customer writes. */
export const snooze = (chat: Chat, forMs?: number): Answer => finishServed(chat, "snooze", forMs ? { for_ms: Math.round(forMs) } : {});

export function wrapUp(chat: Chat, code: string): void {
  if (chat.phase.peek() === "wrap-up") finish(chat, "wrap_up", { code });
}

/** Hands the keys to the dispositions. */
export function chooseDisposition(): void {
  if (selected.peek()?.phase.peek() !== "wrap-up") return;
  isChoosing.value = true;
  dialog.value = null;
  focusOn(".wrapup");
}

/** Sends the picker's note as an internal message, and the command once the note is stored. */
function handOver(chat: Chat, type: string, fields: object): void {
  const [text, claim] = [chat.handover.peek().trim(), chat.claim.peek()];
  chat.handover.value = "";
  if (text) command("whisper", { claim, text }, { next: { type, claim, ...fields } });
  else command(type, { claim, ...fields });
}

export function transfer(chat: Chat, to: Target): void {
  closeDialog();
  if (!chat.isServed.peek() || chat.role.peek()) return;
  if (chat === selected.peek()) intent.awaited = chat.claim.peek();
  handOver(chat, "transfer", { to });
}

export function invite(chat: Chat, seat: string, role: "consult" | "conference"): void {
  closeDialog();
  if (!chat.isServed.peek()) return;
  handOver(chat, "invite", { seat, role });
  if (role === "consult") writeTo(chat, true);
}

/** What stands in the field becomes the ticket's note. */
export function createTicket(chat: Chat, kind: string, urgency: "normal" | "urgent"): void {
  closeDialog();
  if (!chat.isServed.peek()) return;
  command("order", { claim: chat.claim.peek(), kind, urgency, text: chat.draft.peek().trim() || undefined });
  chat.setDraft("");
}

function claimConversation(type: string, conversation: string, fields: object, quiet = false): Answer {
  if (sameId(selected.peek()?.conversation, conversation)) intent.taking = conversation;
  return command(type, { conversation, ...fields }, { quiet });
}

/** Resumes a kept contact, or reopens an ended one. */
export const take = ({ conversation, contact }: { conversation: string; contact: string }): Answer => claimConversation("take", conversation, { contact });
/** Takes a waiting contact out of turn. */
export const pick = ({ conversation }: { conversation: string }, quiet = false): Answer => claimConversation("pick", conversation, {}, quiet);

/** The node has one answer for all that keeps an agent from picking, and the usual cause is that they are full. */
export const pickProblem = (problem: Problem): Problem => (problem.type?.split("/").pop() === "unfit" ? { type: "cannot-pick" } : problem);

export function reopenLast(): void {
  const closed = lastClosed.peek();
  if (!closed) return;
  lastClosed.value = null;
  intent.taking = closed.conversation;
  take(closed);
}

/** Closes a chat without a claim, and discards its unsent text. */
export function dismiss(chat: Chat): void {
  if (hasClaim(chat)) return;
  batch(() => {
    chats.value = chats.peek().filter((one) => one !== chat);
    if (chat === selected.peek()) select(claimed.peek()[0], "replace");
  });
}

export const goToOverdue = (): void => select(claimed.peek()[0] ?? selected.peek());

/** The agent has started something that assigns them this conversation, such as a call. It opens unless they do something else first. */
export function expectConversation(conversation: string): void {
  const chat = chatOf(conversation);
  if (chat?.isServed.peek()) select(chat);
  else intent.taking = conversation;
}

function onAssigned(chat: Chat): void {
  const [claim, before] = [chat.claim.peek(), selected.peek()];
  if (sameId(lastClosed.peek()?.conversation, chat.conversation)) lastClosed.value = null;
  if (claim !== intent.opening && claim !== intent.awaited && !sameId(intent.taking, chat.conversation)) return;
  if (claim === intent.opening) {
    const typed = before && before !== chat ? before.draft.peek() : "";
    if (typed) before?.setDraft("");
    chat.setDraft(intent.ahead + chat.draft.peek() + typed);
  }
  select(chat);
}

function onOver(chat: Chat): void {
  if (chat !== selected.peek() || chat.claim.peek() !== intent.awaited) return;
  intent.awaited = null;
  if (!isInboxShown.peek()) return;
  if (chat.phase.peek() === "wrap-up") chooseDisposition();
  else if (!chat.hasLeftovers.peek()) select(claimed.peek()[0], "replace");
}

phaseChanges.on((chat) => (chat.isServed.peek() ? onAssigned(chat) : onOver(chat)));

refusals.on((frame, problem, isQuiet) => {
  intent.strayed ||= intent.opening !== null;
  dropIntent();
  if (!isQuiet) toast(t("failed", { why: whyText((frame.type === "pick" ? pickProblem(problem) : problem).type) }), "bad");
});

frames.on((frame) => {
  if (frame.type === "rescinded" && t.has(`rescinded-${frame.why}`)) toast(t(`rescinded-${frame.why}`));
});
