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

/** None where a search cannot select the row's contacts: it knows only a contact's last queue, and cannot ask for a missing value. */
export function searchFor(subject: Subject, row: Row, filter: Query, interval: Interval | undefined, report: Report): Search | undefined {
  const [name, value] = ({
    queues: ["queue", row.queue], responses: ["queue", row.queue], agents: ["agent", row.agent], channels: ["channel", row.account], tags: ["q", row.tag], stays: [],
  } satisfies Record<Subject, unknown[]>)[subject];
  if (typeof name !== "string" || typeof value !== "string") return undefined;
  const start = Date.parse(textIn(row, "start") ?? "");
  const range = interval && between(Math.max(start, Date.parse(report.from)), Math.min(nextStart(start, interval), Date.parse(report.to)));
  const removed = textIn(row, "removed");
  return { ...filter, ...range, [name]: value, agent_at: removed && new Date(Date.parse(removed) - 1).toISOString() };
}
