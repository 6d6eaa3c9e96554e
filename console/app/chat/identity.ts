// A signed-in customer: what the browser stores follows them, and they can switch to their other conversations.

import { signal } from "@preact/signals";
import type { Schemas } from "../api/client";
import { prefixOf, revision } from "./site";
import { outbox, saved, storeAt } from "./state";

export type OtherChat = Schemas["WebConversationsResponse"]["others"][number];

export const others = signal<OtherChat[]>([]);
/** Counts the times that an anonymous visitor's draft became this customer's. */
export const adoptions = signal(0);
export const anonymousSaved = storeAt(() => prefixOf());

export const hasNewReply = (other: OtherChat): boolean => other.reply_n > Number(saved.get(`read.${other.conversation}`));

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
