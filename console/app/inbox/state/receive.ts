// Applies the node's frames to the store. Nothing here selects a chat, moves the focus or closes a dialog.

import { batch } from "@preact/signals";
import { advises, Chat, sameId } from "./chat";
import { due, heardTime, setTime } from "./clock";
import { applyErasure } from "./erasure";
import { command, dropDelivered, isAsked, matchPending, resend, sendFrame, settle } from "./outbox";
import { restoreContext, restoreDrafts } from "./saved";
import { intent } from "./screen";
import {
  abouts, alerts, catalogue, chatOfClaim, chats, frames, hasClaim, invitations, isAway, isOwn, isRestored, offers, pauseReason, phaseChanges,
  PLAIN_CATALOGUE, presence,
} from "./store";
import type { ClaimFrame, Frame, Item, OfferFrame } from "./types";

const TYPING_SHOWN_MS = 5_000;
const ABOUTS_MAX = 500;

const claimedIn = (conversation: string): Chat[] => chats.peek().filter((chat) => hasClaim(chat) && sameId(chat.conversation, conversation));

function offered(sent: OfferFrame, seenAt = performance.now()): void {
  // Frames have a contact as a number, and the HTTP API as a string.
  const frame = { ...sent, contact: String(sent.contact) };
  heardTime(frame.now);
  abouts.value = new Map([...abouts.peek(), [frame.contact, { ...abouts.peek().get(frame.contact), ...frame }] as const].slice(-ABOUTS_MAX));
  offers.value = [...offers.peek().filter((one) => one.offer !== frame.offer), { ...frame, until: due(frame.deadline, frame.now), seenAt }];
  const isAutomatic = catalogue.peek().channels.find((one) => one.name === frame.channel)?.auto_accept;
  if (isAutomatic && !isAsked("accept", "offer", frame.offer)) command("accept", { offer: frame.offer });
}

function dropOffer(offer: string): void {
  offers.value = offers.peek().filter((one) => one.offer !== offer);
  invitations.value = new Map([...invitations.peek()].filter(([id]) => id !== offer));
}

function assigned({ claim, conversation, role = null, ...frame }: ClaimFrame): Chat {
  const contact = String(frame.contact);
  // A contact that comes back gets its drafts back. So does one that is reopened or picked while it is on screen.
  const unclaimed = chats.peek().filter((one) => !hasClaim(one) && sameId(one.conversation, conversation));
  const isContinued = (one: Chat): boolean => one.phase.peek() === "preview" || sameId(intent.taking, conversation);
  const held = chatOfClaim(claim);
  const chat = held ?? unclaimed.find((one) => one.contact === contact) ?? unclaimed.find(isContinued) ?? new Chat(conversation, contact);
  // A preview's items may come from another source, with other kinds.
  if (chat.phase.peek() === "preview") chat.items.value = [];
  const twin = claimedIn(conversation).find((one) => one.n.peek() > chat.n.peek());
  if (twin) chat.items.value = twin.items.peek();
  if (advises(role)) chat.internal.value = true;
  chat.contact = contact;
  chat.claim.value = claim;
  chat.role.value = role;
  chat.wrapUntil.value = null;
  chat.reading.value = "loaded";
  chat.source = "desk";
  chat.phase.value = "active";
  if (!chats.peek().includes(chat)) chats.value = [...chats.peek(), chat];
  return chat;
}

function wrapUp(chat: Chat, until: number): void {
  chat.wrapUntil.value = until;
  chat.parked.value = null;
  chat.phase.value = "wrap-up";
}

function end(chat: Chat): void {
  chat.phase.value = "ended";
  chat.wrapUntil.value = chat.parked.value = chat.hint.value = null;
  chat.isTyping.value = false;
  chat.unread.value = 0;
  dropDelivered(chat.claim.peek());
}

function snapshot(frame: Frame & { type: "snapshot" }): void {
  setTime(frame.at);
  const isFirst = !isRestored.peek();
  if (isFirst) restoreDrafts();
  presence.value = frame.presence;
  pauseReason.value = frame.reason ?? null;
  isAway.value = false;
  const before = offers.peek();
  offers.value = [];
  for (const offer of frame.offers) offered({ ...offer, now: frame.at }, before.find((one) => one.offer === offer.offer)?.seenAt);
  for (const chat of chats.peek()) if (hasClaim(chat) && !frame.claims.some((one) => one.claim === chat.claim.peek())) end(chat);
  for (const claim of frame.claims) {
    const isNew = !chatOfClaim(claim.claim);
    const chat = assigned(claim);
    if (claim.wrap_up_until) wrapUp(chat, due(claim.wrap_up_until, frame.at));
    chat.parked.value = claim.parked ?? null;
    // An offer that was accepted just before the connection broke.
    if (isNew && !isFirst) phaseChanges.emit(chat);
  }
  if (isFirst) restoreContext();
  isRestored.value = true;
}

function isOnCall(items: Item[]): boolean {
  const event = items.findLast((item) => item.kind === "call" && ["started", "dialled", "ended"].includes(item.event ?? ""))?.event;
  return event !== undefined && event !== "ended";
}

function append(chat: Chat, item: Item): void {
  const n = chat.n.peek();
  if (item.n <= n) return;
  if (item.n > n + 1) return void sendFrame({ type: "follow", conversation: chat.conversation, after: n });
  const items = (chat.items.value = [...chat.items.peek(), item]);
  heardTime(item.at);
  const isReply = item.kind === "agent" && !item.ai;
  if (item.kind === "customer" || item.kind === "ended") chat.isTyping.value = false;
  if (item.kind === "customer" || isReply) chat.hint.value = null;
  matchPending(chat, item);
  // Items are sent again from 1 when a conversation returns. What was answered, or belongs to an earlier contact, is not news.
  if (item.kind === "began" || (isReply && isOwn(item.seat))) {
    chat.unread.value = 0;
    chat.seen = Math.max(chat.seen, item.n);
  }
  if (item.n <= chat.seen) return;
  if (item.event === "started" && !item.seat && items.some((one) => one.kind === "assigned")) alerts.emit("offer", chat);
  // What is said on the phone was heard already.
  if (item.kind === "customer" && chat.isServed.peek() && !isOnCall(items)) {
    chat.unread.value += 1;
    chat.arrivedAt = performance.now();
    alerts.emit("message", chat);
  }
}

function receiveItem(item: Item & { conversation: string }): void {
  const open = claimedIn(item.conversation);
  // A claim's last items can follow its release.
  const isNext = (chat: Chat): boolean => chat.phase.peek() === "ended" && sameId(chat.conversation, item.conversation) && item.n === chat.n.peek() + 1;
  for (const chat of open.length ? open : chats.peek().filter(isNext)) append(chat, item);
  applyErasure(item.conversation, [item]);
}

function showTyping(chat: Chat): void {
  chat.isTyping.value = true;
  clearTimeout(chat.typingTimer);
  chat.typingTimer = setTimeout(() => (chat.isTyping.value = false), TYPING_SHOWN_MS);
}

function applyToClaim(frame: Frame & { claim: string }): void {
  const chat = chatOfClaim(frame.claim);
  if (!chat || !hasClaim(chat)) return;
  if (frame.type === "parked" || frame.type === "resumed") return void (chat.parked.value = frame.type === "parked" ? (frame.why ?? null) : null);
  if (frame.type === "wrap_up") wrapUp(chat, due(frame.until));
  else end(chat);
  phaseChanges.emit(chat);
}

function apply(frame: Frame): unknown {
  switch (frame.type) {
    case "snapshot":
      return snapshot(frame);
    case "catalogue":
      return (catalogue.value = { ...PLAIN_CATALOGUE, ...Object.fromEntries(Object.entries(frame).filter(([, value]) => value !== null)) });
    case "presence":
      pauseReason.value = frame.reason ?? null;
      return (presence.value = frame.presence);
    case "away":
      return (isAway.value = frame.away);
    case "offered":
      // Picking and reopening pass through an offer that the node accepts itself.
      if (sameId(intent.taking, frame.conversation)) return offered({ ...frame, returned: false });
      offered(frame);
      return alerts.emit("offer");
    case "rescinded":
      return dropOffer(frame.offer);
    case "invited":
      return (invitations.value = new Map(invitations.peek()).set(frame.offer, { role: frame.role, by: frame.by }));
    case "assigned": {
      const chat = assigned({ ...frame, role: invitations.peek().get(frame.claim)?.role });
      dropOffer(frame.claim);
      return phaseChanges.emit(chat);
    }
    case "wrap_up":
    case "parked":
    case "resumed":
    case "released":
      return applyToClaim(frame);
    case "item":
      return receiveItem(frame);
    case "hint":
      return claimedIn(frame.conversation).forEach((chat) => (chat.hint.value = frame));
    case "summary":
      return claimedIn(frame.conversation).forEach((chat) => (chat.summary.value = frame.text));
    case "replies":
      return claimedIn(frame.conversation).forEach((chat) => (chat.replies.value = frame));
    case "typing":
      return claimedIn(frame.conversation).forEach(showTyping);
    case "ack":
      return settle(frame.command_id, null, frame.n);
    case "error":
      return frame.command_id && settle(frame.command_id, frame.problem);
    case "busy":
      return setTimeout(resend, frame.retry_after_ms);
  }
}

export function receive(frame: Frame): void {
  batch(() => {
    apply(frame);
    frames.emit(frame);
  });
}
