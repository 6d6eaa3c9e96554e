// Who the customer is. Tabs share one visitor; on signing in, what the browser stores follows them, and they can switch conversations.

import { signal } from "@preact/signals";
import type { Schemas } from "../api/client";
import { freshId } from "../lib/text";
import { prefixOf, revision, site } from "./site";
import { outbox, saved, storeAt } from "./state";

export type OtherChat = Schemas["WebConversationsResponse"]["others"][number];

/** Starts the key of a visitor id that has had no session yet. The id is in the key, so that tabs that propose at once agree on the lowest. */
const PROPOSED = "proposed.";

export const others = signal<OtherChat[]>([]);
/** Counts the times that an anonymous visitor's draft became this customer's. */
export const adoptions = signal(0);
export const anonymousSaved = storeAt(() => prefixOf());

export const hasNewReply = (other: OtherChat): boolean => other.reply_n > Number(saved.get(`read.${other.conversation}`));

const proposals = (): string[] => anonymousSaved.keys().filter((key) => key.startsWith(PROPOSED) && anonymousSaved.get(key)).sort();
export const proposedVisitor = (): string | undefined => proposals().at(0)?.slice(PROPOSED.length);
export const forgetProposals = (): void => proposals().forEach((key) => anonymousSaved.set(key, null));

/** Gives an id to a visitor who waits for a first session. The node would give each of their tabs a different one. */
export function proposeVisitor(): void {
  if (site.peek().visitor.identity || anonymousSaved.get("visitor") || proposedVisitor()) return;
  anonymousSaved.set(PROPOSED + (freshId() + freshId()).slice(0, 32), "1");
}

/** What the visitor could not send becomes this user's at once: by the time a session opens, somebody else may have signed in. */
export function adoptUnsent(): void {
  const hasTaken = outbox.takeFrom(anonymousSaved);
  if (!hasTaken && !proposedVisitor()) return;
  if (hasTaken) saved.set("active", saved.get("active") ?? "0");
  if (!anonymousSaved.get("visitor")) anonymousSaved.set("active", null);
  for (const key of ["draft", "name"]) {
    saved.set(key, anonymousSaved.get(key) ?? saved.get(key));
    anonymousSaved.set(key, null);
  }
}

/** Makes a conversation the one that this browser shows. */
export function choose(conversation: string): void {
  if ((saved.get("conversation") ?? conversation) !== conversation) {
    // These count the items of one conversation.
    for (const mark of ["rung", "active", "profile"]) saved.set(mark, null);
    saved.set("seen", saved.get(`read.${conversation}`));
  }
  saved.set("conversation", conversation);
}

/** The visitor keeps their chat on signing in: its draft and unsent messages become theirs, and the next anonymous visitor starts afresh. */
export function adoptAnonymousChat(): void {
  for (const key of anonymousSaved.keys()) {
    // Signed-in customers' keys have the same prefix.
    if (key.includes(".") && !key.startsWith("out.")) continue;
    // Anybody may have typed that address, so the user gives their own, and the profile is sent again.
    if (!["visitor", "email", "profile"].includes(key)) saved.set(key, anonymousSaved.get(key));
    anonymousSaved.set(key, null);
  }
  outbox.recall();
  adoptions.value += 1;
  revision.value += 1;
}
