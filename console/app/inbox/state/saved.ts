// What a reload keeps, for this agent only: drafts, the chat on screen, what was read, and what offers said.

import { effect } from "@preact/signals";
import { deskGrant } from "../../api/session";
import { tabStore } from "../../lib/storage";
import { freshId } from "../../lib/text";
import { Chat } from "./chat";
import { abouts, chatOfClaim, chats, claimed, invitations, isRestored, offers, seat } from "./store";
import type { About, Invitation, Unsent } from "./types";

const DRAFTS = "desk.drafts";
const CONTEXT = "desk.context";

interface SavedChat {
  claim: string;
  contact: string;
  conversation: string;
  drafts: { reply: string; note: string };
  /** Earlier releases kept only the text. */
  unsent: (Unsent | string)[];
  internal?: boolean;
  handover?: string;
}

interface Context {
  shown?: string;
  told: [string, About][];
  roles: [string, Invitation][];
  seen?: [string, number][];
}

function read<T>(key: string): T | undefined {
  const kept = JSON.parse(tabStore.get(key) ?? "null") as (T & { seat: string }) | null;
  return kept?.seat === seat.peek() ? kept : undefined;
}

/** Brings drafts back as ended chats. Those whose claims remain are then continued. */
export function restoreDrafts(): void {
  const restored = (read<{ chats: SavedChat[] }>(DRAFTS)?.chats ?? []).map((saved) => {
    const chat = new Chat(saved.conversation ?? "", String(saved.contact));
    chat.claim.value = saved.claim;
    chat.phase.value = "ended";
    chat.drafts.reply.value = saved.drafts.reply;
    chat.drafts.note.value = saved.drafts.note;
    chat.unsent.value = saved.unsent.map((one) => (typeof one === "string" ? { id: freshId(), kind: "note", text: one } : one));
    chat.internal.value = saved.internal;
    chat.handover.value = saved.handover ?? "";
    return chat;
  });
  chats.value = [...chats.peek(), ...restored];
}

export function restoreContext(): void {
  const kept = read<Context>(CONTEXT);
  if (!kept) return;
  const known = abouts.peek();
  abouts.value = new Map([...known, ...kept.told.map(([contact, one]) => [String(contact), { ...one, ...known.get(String(contact)) }] as const)]);
  invitations.value = new Map([...kept.roles, ...invitations.peek()]);
  for (const [claim, n] of kept.seen ?? []) {
    const chat = chatOfClaim(claim);
    if (chat) chat.seen = n;
  }
}

/** The claim that was on screen before the reload. */
export const savedClaim = (): string | undefined => read<Context>(CONTEXT)?.shown;

function toSaved(chat: Chat): SavedChat {
  return {
    claim: chat.claim.value,
    contact: chat.contact,
    conversation: chat.conversation,
    drafts: { reply: chat.drafts.reply.value, note: chat.drafts.note.value },
    unsent: chat.unsent.value,
    internal: chat.internal.value,
    handover: chat.handover.value,
  };
}

/** Saves on every change, until the returned function is called. */
export function startSaving(shown: () => Chat | null): () => void {
  const stopDrafts = effect(() => {
    if (!isRestored.value || !deskGrant.peek()) return;
    const kept = chats.value.filter((chat) => chat.internal.value !== undefined || chat.handover.value || chat.hasLeftovers.value);
    tabStore.set(DRAFTS, JSON.stringify({ seat: seat.value, chats: kept.map(toSaved) }));
  });
  const stopContext = effect(() => {
    if (!isRestored.value || !deskGrant.peek()) return;
    const contacts = new Set([...chats.value, ...offers.value].map((one) => one.contact));
    const context: Context = {
      shown: shown()?.claim.value,
      told: [...abouts.value].filter(([contact]) => contacts.has(contact)),
      roles: [...invitations.value].filter(([offer]) => offers.value.some((one) => one.offer === offer)),
      seen: claimed.value.map((chat) => [chat.claim.value, chat.unread.value ? chat.seen : Math.max(chat.seen, chat.n.value)]),
    };
    tabStore.set(CONTEXT, JSON.stringify({ seat: seat.value, ...context }));
  });
  return () => {
    stopDrafts();
    stopContext();
  };
}
