// From a figure to the conversations that it counts.

import { may } from "../api/session";
import { hrefOf } from "../lib/route";
import type { Subject } from "./metrics";
import type { Query } from "./requests";
import { type Interval, nextStart, type Report, type Row, textIn } from "./timeline";

export type Search = Record<string, string | undefined>;

/** None for roles that may not read conversations. */
export const conversationsHref = (search?: Search): string | undefined => (search && may("read_transcripts") ? hrefOf(["conversations"], search) : undefined);

export const between = (from: number, to: number): Search => ({ from: new Date(from).toISOString(), to: new Date(to).toISOString() });

const OF_CONTACTS = { contacts: "ended", ...Object.fromEntries(["offered", "answered", "abandoned", "missed", "cancelled", "tickets", "open"].map((name) => [name, name])) };

/** The columns that a search can list, each with its `counted` filter; the main one first. One contact may enter several queues, so entries have none. */
export const COUNTED: Record<Subject, Record<string, string | undefined>> = {
  queues: OF_CONTACTS, channels: OF_CONTACTS, responses: { contacts: "begun" }, tags: { contacts: "begun" }, agents: { handled: "handled" }, stays: {},
};

/** The contacts behind a total. Agents have none, because two of them may have handled the same contact. */
export function searchForTotal(subject: Subject, column: string, filter: Query): Search | undefined {
  const counted = COUNTED[subject][column];
  return counted && (subject !== "agents" || filter.agent) ? { ...filter, counted } : undefined;
}

/** The contacts behind a row's column; by default its main one. */
export function searchFor(subject: Subject, row: Row, filter: Query, interval: Interval | undefined, report: Report, column?: string): Search | undefined {
  const counted = column ? COUNTED[subject][column] : Object.values(COUNTED[subject])[0];
  const queue = row.queue === null ? ["no_queue", "true"] : ["queue", row.queue];
  const [name, value] = { queues: queue, responses: queue, agents: ["agent", row.agent], channels: ["channel", row.account], tags: ["tag", row.tag], stays: [] }[subject];
  if (!counted || typeof name !== "string" || typeof value !== "string") return undefined;
  const start = Date.parse(textIn(row, "start") ?? "");
  const range = interval && between(Math.max(start, Date.parse(report.from)), Math.min(nextStart(start, interval), Date.parse(report.to)));
  const removed = textIn(row, "removed");
  return { ...filter, ...range, [name]: value, counted, agent_at: removed && new Date(Date.parse(removed) - 1).toISOString() };
}
