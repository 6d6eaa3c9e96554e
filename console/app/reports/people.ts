// Where an AI agent answers first, a contact's wait ends with its instant answer. The wait for a person comes from queue entries.

import type { QueueRow } from "../ui/service-level";
import { numberIn, type Report, type Row } from "./timeline";

const FROM_ENTRIES = ["ai_accepted", "human_offered", "human_answered", "human_answered_within", "human_service_level", "human_asa_s"];

/** Whether an AI agent took any entry. */
export const hasAi = (report?: Report): boolean => !!numberIn(report?.total, "ai_accepted");

const merged = (row: Row, entries?: Row): Row =>
  ({ ...row, first_service_level: row.service_level, first_asa_s: row.asa_s, ...Object.fromEntries(FROM_ENTRIES.map((name) => [name, entries?.[name] ?? null])) });

/** Adds the figures of people to a report's total, and to its rows if they are queues. Without an AI agent the report is unchanged. */
export function withPeople(report: Report, entries: Report, isByQueue: boolean): Report {
  if (!hasAi(entries)) return report;
  const keyOf = ({ start, queue }: Row): string => JSON.stringify([start, queue]);
  const byKey = new Map(isByQueue ? entries.rows.map((row) => [keyOf(row), row]) : []);
  const known = new Set(report.rows.map(keyOf));
  // A queue that handed all its contacts on has entries but no contacts.
  const others = [...byKey.values()].filter((row) => !known.has(keyOf(row))).map(({ start, queue }): Row => ({ start, queue }));
  const rows = [...report.rows, ...others].sort((a, b) => (others.length ? Date.parse(String(a.start)) - Date.parse(String(b.start)) || 0 : 0));
  return { ...report, rows: rows.map((row) => merged(row, byKey.get(keyOf(row)))), total: merged(report.total, entries.total) };
}

/** One tenant's queue entries of the last hour, and its contacts of today. */
export interface Figures {
  hour?: Report;
  today?: Report;
}

/** A live queue before the history has been read: its service level may yet turn out to include an AI agent's answers. */
export const withoutFigures = <Queue extends QueueRow>(queue: Queue): Queue => ({ ...queue, service_level: null });

/** A live queue with today's counts. With an AI agent at work, its service level becomes that of people. */
export function withFigures<Queue extends QueueRow>(queue: Queue, { hour, today }: Figures = {}): Queue {
  const count = (report: Report, name: string): number => numberIn(report.rows.find((row) => row.queue === queue.name), name) ?? 0;
  const counted = { ...queue, today: today && { answered: count(today, "answered"), abandoned: count(today, "abandoned") } };
  if (!hour || !hasAi(hour) || !queue.service_level) return counted;
  const [offered, served] = [count(hour, "human_offered"), count(hour, "human_answered")];
  return {
    ...counted,
    service_level: { ...queue.service_level, offered, served, served_within: count(hour, "human_answered_within") },
    people: { wait_ms: served ? count(hour, "human_asa_s") * 1000 : null, ai_accepted: count(hour, "ai_accepted") },
  };
}
