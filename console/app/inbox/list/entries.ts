// The rows of the HTTP API as the list's entries.

import type { Schemas } from "../../api/client";
import { itemText } from "../../lib/text";
import { fromRow } from "../../transcript/rows";
import { learnKind } from "./channels";
import type { Entry } from "./model";
import { summarise, type Summary } from "./summary";

interface Summarised {
  summarised?: boolean;
  customer_name?: string | null;
  preview?: Schemas["Preview"] | null;
  tags?: string[];
  reference?: string | null;
}

function summaryIn({ summarised, customer_name, preview, tags = [], reference }: Summarised, n: number): Summary | undefined {
  if (!summarised) return undefined;
  const from = preview?.from === "customer" || preview?.from === "third_party" ? preview.from : "agent";
  const last: Summary["last"] = preview ? { from, text: itemText({ ai: from === "agent", text: preview.text }), isFile: preview.is_file } : undefined;
  return { n, tags, name: customer_name ?? undefined, reference: reference ?? undefined, last, unanswered: preview?.unanswered ?? 0 };
}

export function listedEntry(row: Schemas["ListedConversation"], isMine = false): Entry {
  const { conversation, contact, queue, assignment, n, agent } = row;
  learnKind(row.channel, row.channel_kind);
  return {
    conversation, contact, queue, assignment, n, agent, isMine, account: String(row.account), channel: row.channel ?? undefined, status: assignment.status,
    at: row.last_event_at_ms, waitingSince: row.waiting_since_ms && (row.queued_at_ms ?? row.waiting_since_ms), isOverdue: row.overdue, summary: summaryIn(row, n),
    hasTeamAccess: row.team_access,
  };
}

/** A team lead's row. A conversation without an open contact has none. */
export function tenantEntry({ conversation, contact: open, account, n, last_event_at_ms: at }: Schemas["Conversation"]): Entry[] {
  if (!open) return [];
  return [{
    conversation, n, at, account: String(account), contact: open.contact, queue: open.queue, assignment: open.assignment,
    status: open.assignment?.status ?? "waiting", waitingSince: open.queued_at_ms ?? open.waiting_since_ms, isOverdue: open.overdue,
    agent: open.state === "offered" ? null : (open.seat ?? open.assignment?.assignee), summary: summaryIn(open, n),
  }];
}

export function endedEntry(past: Schemas["PastContact"]): Entry {
  const summary = { ...summarise((past.items ?? []).map(fromRow)), name: past.customer_name ?? undefined };
  const { conversation, contact, queue } = past;
  return { conversation, contact, queue, account: String(past.account_id), summary, channel: past.channel ?? undefined, status: "ended", n: summary.n, at: past.ended_ms ?? past.began_ms, isMine: true };
}

/** One entry for each conversation, with its newest mention. It is unread if any of them is. */
export function mentionEntries(mentions: Schemas["Mention"][]): Entry[] {
  return mentions.filter((one, at) => mentions.findIndex((other) => other.conversation === one.conversation) === at).map((one) => {
    const { conversation, n, seat, text, open } = one;
    const unread = mentions.filter((other) => other.conversation === conversation && !other.read).length;
    const entry = open ? listedEntry(open) : { conversation, n, contact: "", account: "", status: "ended" };
    return { ...entry, at: one.at_ms, mention: { n, seat, text, unread }, summary: { n, name: one.customer_name ?? undefined, unanswered: 0, tags: [] } };
  });
}
