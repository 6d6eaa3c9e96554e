// Where a conversation stands for this agent: whose it is, and what they can do with it.

import type { Chat } from "./chat";
import { hexSeat } from "./people";
import { isOwn } from "./store";

export interface Status {
  /** An assignment's status, or `ended`. Empty if nothing is known. */
  name: string;
  /** The hexadecimal seat of whoever has or keeps it. */
  seat?: string;
  /** When its snooze ends. */
  until?: number;
}

const STATUS_AFTER: Record<string, string> = { queued: "waiting", transferred: "waiting", woken: "waiting", assigned: "active", pending: "pending", ended: "ended" };

/** Whether the agent keeps the conversation, which happens only in an asynchronous queue. */
export function isAssignee(chat: Chat): boolean {
  const assignee = chat.listed.value?.assignment?.assignee;
  return Boolean(assignee) && isOwn(hexSeat(assignee ?? "0"));
}

export function canSnooze(chat: Chat): boolean {
  const assignment = chat.listed.value?.assignment;
  // For a moment after it is resumed, the list still has it as pending.
  return chat.isServed.value && !chat.role.value && Boolean(assignment?.can_snooze || (isAssignee(chat) && assignment?.status !== "active"));
}

/** Of a chat without a claim, from its list or its items, whichever is newer. */
export function statusOf(chat: Chat): Status {
  const listed = chat.listed.value;
  const isListNewer = chat.phase.value === "preview" ? (listed?.n ?? Infinity) >= chat.n.value : (listed?.n ?? 0) > chat.n.value;
  if (listed?.assignment && isListNewer) {
    const { status, assignee, until_ms } = listed.assignment;
    const serving = status === "active" ? chat.items.value.findLast((item) => item.kind === "assigned")?.seat : undefined;
    return { name: status, seat: assignee ? hexSeat(assignee) : serving, until: until_ms ?? undefined };
  }
  const last = chat.items.value.findLast((item) => Object.hasOwn(STATUS_AFTER, item.kind));
  const name = last?.kind === "pending" && last.due ? "snoozed" : (STATUS_AFTER[last?.kind ?? ""] ?? "");
  return { name, seat: last?.seat, until: last?.due };
}
