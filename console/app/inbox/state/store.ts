// What the node has said about this agent's desk, and questions about it.

import { computed, signal } from "@preact/signals";
import { language } from "../../lib/language";
import { visibleName } from "../../lib/text";
import { type Chat, sameId } from "./chat";
import { everyFiveSeconds, now } from "./clock";
import { events } from "./events";
import { t } from "./text";
import type { About, Catalogue, Choice, Frame, Invitation, Offer, Presence, Profile } from "./types";

const choices = (...codes: string[]): Choice[] => codes.map((code) => ({ code }));

/** What applies until the node sends its own. */
export const PLAIN_CATALOGUE: Catalogue = {
  agent: "",
  pause: choices("break", "lunch", "meeting", "training"),
  decline: choices("busy", "not-mine", "technical"),
  queues: [],
  channels: [],
  orders: [],
  warn_ms: 100_000,
  breach_ms: 180_000,
  file_bytes_max: 0,
};
export const PLAIN_WRAP_UP = choices("solved", "follow-up", "no-answer", "spam", "other");

/** Hexadecimal. Null until the desk has signed in. */
export const seat = signal<string | null>(null);
/** Whether the first snapshot has come, and the tab's drafts are back. */
export const isRestored = signal(false);
export const presence = signal<Presence>("signed_out");
export const pauseReason = signal<string | null>(null);
export const isAway = signal(false);
export const catalogue = signal(PLAIN_CATALOGUE);
export const offers = signal<Offer[]>([]);
/** By offer. */
export const invitations = signal<ReadonlyMap<string, Invitation>>(new Map());
/** What offers said, by contact. */
export const abouts = signal<ReadonlyMap<string, About>>(new Map());
/** Every chat in any phase, oldest first. */
export const chats = signal<Chat[]>([]);

/** Every frame, after it has been applied. */
export const frames = events<[frame: Frame]>();
/** Something that asks for attention. A message comes with its chat, and so does a call that starts in one. */
export const alerts = events<[kind: "offer" | "message", chat?: Chat]>();
/** A chat has become the agent's, or has gone into wrap-up or ended. */
export const phaseChanges = events<[chat: Chat]>();

export const hasClaim = (chat: Chat): boolean => chat.phase.value === "active" || chat.phase.value === "wrap-up";

/** The chats with a claim: the longest unanswered first, wrap-up last. The order changes only when a frame arrives. */
export const claimed = computed(() => {
  const rank = (chat: Chat): number => (chat.isServed.value ? (chat.owedSince.value ?? Number.MAX_SAFE_INTEGER - 1) : Number.MAX_SAFE_INTEGER);
  return chats.value.filter(hasClaim).sort((a, b) => rank(a) - rank(b) || a.id - b.id);
});

/** `claimed`, then the ended chats that are on screen or hold unsent text. No previews. */
export const ownChats = computed(() => [...claimed.value, ...chats.value.filter((chat) => chat.phase.value === "ended")]);

/** How many conversations have woken and wait for this agent. Only the list knows them. */
export const reserved = signal(0);

/** Offers, reserved conversations, and chats with unread messages. */
export const attention = computed(() => offers.value.length + reserved.value + claimed.value.filter((chat) => chat.unread.value > 0).length);

export const chatOfClaim = (claim?: string): Chat | undefined => (claim ? chats.value.find((chat) => chat.claim.value === claim) : undefined);

/** A customer who returns during the wrap-up has two chats; this is the one that is served. */
export function chatOf(conversation: string): Chat | undefined {
  const all = chats.value.filter((chat) => sameId(chat.conversation, conversation));
  return all.find((chat) => chat.isServed.value) ?? all.find(hasClaim) ?? all.at(-1);
}

/** Whether a hexadecimal seat is this agent's. */
export const isOwn = (other?: string | null): boolean => sameId(other, seat.value);

export function about(chat: Chat): About {
  const listed = chat.listed.value;
  // A contact that wakes or is picked comes without an offer.
  const queue = listed?.queue ?? chat.items.value.findLast((item) => item.kind === "queued")?.queue;
  return { queue, channel: listed?.channel, customer: listed?.name, ...abouts.value.get(chat.contact) };
}

/** What the customer last said of themselves. */
export function profileOf(chat: Chat): Profile {
  const items = chat.customerItems.value;
  const profile = items.findLast((item) => item.kind === "profile")?.profile;
  // Anybody may be at an address that was typed before a sign-in.
  const email = items.findLast((item) => item.kind === "profile" || item.kind === "signed_in")?.profile?.email ?? "";
  return { name: profile?.name || about(chat).customer || "", email, attributes: profile?.attributes ?? {} };
}

/** Names that other sources know, such as the customer directory or an e-mail's sender, by conversation without leading zeros. */
const foundNames = signal<ReadonlyMap<string, string>>(new Map());
const FOUND_NAMES_MAX = 2_000;

/** Names a customer who has not named themselves. */
export function rememberName(conversation: string, name: string): void {
  const key = conversation.replace(/^0+/, "");
  if (name && foundNames.peek().get(key) !== name) foundNames.value = new Map([...foundNames.peek(), [key, name] as const].slice(-FOUND_NAMES_MAX));
}

export function forgetName(conversation: string): void {
  foundNames.value = new Map([...foundNames.peek()].filter(([key]) => !sameId(key, conversation)));
}

/** The customer's name, safe to show. Empty if nobody knows it. */
export function knownName(chat: Chat): string {
  const [number, caller] = chat.customerItems.value.findLast((item) => item.event === "started" || item.event === "dialled")?.text?.split("\n") ?? [];
  return visibleName(profileOf(chat).name || [caller, number].filter(Boolean).join(" ") || foundNames.value.get(chat.conversation.replace(/^0+/, "")));
}

export const nameOf = (chat: Chat): string => knownName(chat) || (chat.contact ? t("customer-n", { contact: chat.contact }) : t("customer"));

export const queueName = (name: string): string => visibleName(catalogue.value.queues.find((one) => one.name === name)?.[language.value] || name);

/** Where a conversation is. A channel that is named like its queue says nothing more. */
export const placeFacts = (queue?: string, channel?: string): string[] =>
  [queue && queueName(queue), channel?.toLowerCase() !== queue?.toLowerCase() && channel].filter((fact): fact is string => !!fact);

export const dispositionsOf = (chat: Chat): Choice[] => catalogue.value.queues.find((one) => one.name === about(chat).queue)?.wrap_up ?? PLAIN_WRAP_UP;

export type Risk = "calm" | "warn" | "breach";

/** It follows the clock while it can still get worse, so read it in a `computed`. */
export function riskOf(chat: Chat): Risk {
  const since = chat.owedSince.value;
  // The thresholds are a chat's.
  if (since === null || chat.items.value.some((item) => item.kind === "mail" || item.kind === "call")) return "calm";
  const { warn_ms, breach_ms } = catalogue.value;
  if (now() - since >= breach_ms) return "breach";
  return everyFiveSeconds() - since >= warn_ms ? "warn" : "calm";
}

/** Whether signing out would return chats to the queue or discard text. */
export const hasOpenWork = computed(() => chats.value.some((chat) => hasClaim(chat) || chat.hasLeftovers.value));
