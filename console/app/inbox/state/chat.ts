// One conversation at the desk: its items, its claim, and what the agent has typed and not sent.

import { computed, signal } from "@preact/signals";
import type { Hint, Item, Listed, ReplyWindow, Unsent } from "./types";

/** `ended`: its claim is gone. `preview`: opened from a list without a claim. */
export type Phase = "active" | "wrap-up" | "ended" | "preview";

/** Whether the role can write only to agents. */
export const advises = (role?: string | null): boolean => role === "consult" || role === "whisper";

export const supervises = (role?: string | null): boolean => role === "monitor" || role === "whisper" || role === "barge";

/** Since when the customer has waited for an answer, in log time. */
export function owedSince(items: Item[]): number | null {
  // A message of an earlier contact is not owed an answer any more.
  const answered = items.findLastIndex((item) => item.kind === "agent" || item.kind === "began" || (item.kind === "video" && item.event === "accepted"));
  // A last reply that fails is owed again, unless the channel takes no more. An e-mail's text follows the item that fails.
  const last = items.findLastIndex((item) => item.kind === "agent");
  const reply = items[items[last - 1]?.kind === "mail" ? last - 1 : last];
  // Whom the AI agent hands over waits for a person, whatever it last said.
  const owes = (item: Item): boolean =>
    item.kind === "customer" || item.kind === "handed_over" || (item.kind === "undelivered" && item.of === reply?.n && !item.why?.startsWith("reply_"));
  const since = (item: Item): number => (owes(item) ? item.at : item.kind === "merged" ? item.due : undefined) ?? Infinity;
  const oldest = items.slice(answered + 1).reduce((earliest, item) => Math.min(earliest, since(item)), Infinity);
  return oldest === Infinity ? null : oldest;
}

/** Whether a colleague whom the customer cannot see is advising. */
export function inConsult(items: Item[]): boolean {
  const advisers = new Set<string | undefined>();
  for (const item of items) {
    if (item.kind === "joined" && advises(item.role)) advisers.add(item.seat);
    else if (item.kind === "gone") advisers.delete(item.seat);
    else if (item.kind === "began") advisers.clear();
  }
  return advisers.size > 0;
}

let made = 0;

/** The same object lasts through wrap-up, the end of its claim and the contact's return. Use `id` as its key. */
export class Chat {
  readonly id = ++made;
  /** Empty in a preview. */
  readonly claim = signal("");
  readonly phase = signal<Phase>("preview");
  /** Set when the contact is another agent's. */
  readonly role = signal<string | null>(null);
  /** By `performance.now()`. */
  readonly wrapUntil = signal<number | null>(null);
  readonly parked = signal<string | null>(null);
  /** Its Alt digit, which it keeps whatever its place in the list. */
  readonly number = signal<number | undefined>(undefined);
  /** What a list last said of it. */
  readonly listed = signal<Listed | null>(null);
  /** Whether a preview's items can be shown. */
  readonly reading = signal<"loading" | "loaded" | "hidden" | "failed">("loaded");
  /** Where its items come from: the desk's own routes, the agent's past contacts, what they may read without serving it, or the person's staff grant. */
  source: "desk" | "history" | "shared" | "staff" = "desk";

  readonly items = signal<Item[]>([]);
  readonly n = computed(() => this.items.value.at(-1)?.n ?? 0);
  readonly unread = signal(0);
  /** The last item that the agent has seen. */
  seen = 0;
  /** When the customer's last message came, by `performance.now()`. */
  arrivedAt?: number;
  readonly isTyping = signal(false);
  typingTimer?: number;
  readonly hint = signal<Hint | null>(null);
  /** The hint that the reply is being made from. */
  editedHint: number | null = null;
  readonly summary = signal<string | null>(null);
  readonly replies = signal<ReplyWindow | null>(null);

  /** Separate, so that switching never hands one to the other's reader. */
  readonly drafts = { reply: signal(""), note: signal("") };
  /** Whether the agent writes to colleagues. Undefined until they have chosen. */
  readonly internal = signal<boolean | undefined>(undefined);
  /** The note for a transfer or an invitation. */
  readonly handover = signal("");
  readonly unsent = signal<Unsent[]>([]);

  /** The draft in the text field. */
  readonly draft = computed(() => this.drafts[this.internal.value ? "note" : "reply"].value);
  /** Whether anything typed has reached nobody. */
  readonly hasLeftovers = computed(() => this.unsent.value.length > 0 || Boolean(this.drafts.reply.value.trim() || this.drafts.note.value.trim()));
  /** Whether messages can be sent in it. */
  readonly isServed = computed(() => this.phase.value === "active");
  /** Whether a consult began without the agent choosing whom to write to. */
  readonly isUndecided = computed(() => this.internal.value === undefined && inConsult(this.items.value));
  /** Whether it is the task for a customer who left a form. The customer is not in its conversation. */
  readonly isFollowUp = computed(() => this.items.value.some((item) => item.task?.reference?.startsWith("form-follow-up-")));
  /** The customer's own conversation, if this is a ticket. */
  readonly origin = computed(() => this.items.value.find((item) => item.kind === "order")?.order);
  /** What has been read of that conversation. */
  readonly originItems = signal<Item[]>([]);
  /** The items that say who the customer is. */
  readonly customerItems = computed(() => (this.origin.value ? this.originItems.value : this.items.value));
  readonly isCampaignCall = computed(() => Boolean(this.items.value.findLast((item) => item.kind === "task" || item.kind === "began")?.task?.campaign));
  readonly owedSince = computed(() => (this.isServed.value ? owedSince(this.items.value) : null));
  /** Whether its claim ended because it waits for the customer, or is snoozed. */
  readonly isKept = computed(() =>
    !this.role.value && this.items.value.findLast((item) => ["pending", "assigned", "ended"].includes(item.kind))?.kind === "pending");

  /** `contact` is decimal, and may be empty in a preview. */
  constructor(readonly conversation: string, public contact: string) {}

  setDraft(text: string): void {
    this.drafts[this.internal.peek() ? "note" : "reply"].value = text;
  }
}

/** Whether two ids name one conversation. Frames leave out the leading zeros that the HTTP API has. */
export const sameId = (a?: string | null, b?: string | null): boolean => Boolean(a && b) && a?.replace(/^0+/, "") === b?.replace(/^0+/, "");
