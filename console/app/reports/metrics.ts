// Which metrics each report shows, how they are written, and how one compares with the period before.

import { count, percent, seconds } from "../lib/format";
import { numberIn, type Row } from "./timeline";

export type Unit = "count" | "share" | "seconds";

export interface Metric {
  name: string;
  unit: Unit;
  /** The sign of a change for the better; zero if neither is. */
  better: -1 | 0 | 1;
  /** The count that this rate or mean is taken over. */
  over?: string;
}

export const WRITE = { count, share: percent, seconds };

const counted = (name: string, better: Metric["better"] = 0): Metric => ({ name, unit: "count", better });
const share = (name: string, better: Metric["better"], over?: string): Metric => ({ name, unit: "share", better, over });
const timed = (name: string, better: Metric["better"] = 0, over?: string): Metric => ({ name, unit: "seconds", better, over });

const level = share("service_level", 1, "offered");
const abandonment = share("abandonment", -1, "offered");
const asa = timed("asa_s", -1, "answered");
const aht = timed("aht_s", 0, "handled");
const csat = share("csat", 1, "csat_answers");
const occupancy = share("occupancy", 0);
const counts = (...names: string[]): Metric[] => names.map((name) => counted(name));

const OF_CONTACTS = {
  headlines: [counted("contacts"), level, abandonment, asa, aht, csat],
  columns: [
    ...counts("contacts", "offered", "answered", "abandoned", "missed", "cancelled"), level, abandonment, asa, aht, counted("transfers"), csat,
    share("ai_containment", 1), ...counts("ai_confirmed", "ai_assumed", "ai_unanswered", "tickets", "open"),
  ],
};
const [first, next, resolution] = [timed("first_response_p50_s", -1), timed("next_response_p50_s", -1), timed("resolution_p50_s", -1)];
const OF_RESPONSES = {
  headlines: [counted("contacts"), first, next, resolution, counted("unanswered", -1), counted("reopened", -1)],
  columns: [
    counted("contacts"), first, timed("first_response_p90_s"), next, resolution, timed("resolution_p90_s"), timed("pending_p50_s"),
    timed("ai_first_response_p50_s"), ...counts("unanswered", "awaiting", "reopened"),
  ],
};

export const SUBJECTS = {
  queues: OF_CONTACTS,
  agents: {
    headlines: [counted("answered"), counted("handled"), counted("missed", -1), aht, occupancy, csat],
    columns: [
      ...counts("offered", "answered", "declined", "missed", "handled"), aht, counted("transfers"), csat, occupancy,
      ...["time_handling_s", "time_wrap_up_s", "time_available_s", "time_paused_s"].map((name) => timed(name)),
    ],
  },
  channels: OF_CONTACTS,
  responses: OF_RESPONSES,
  stays: {
    headlines: [counted("stays"), level, abandonment, asa, aht, counted("transferred_out")],
    columns: [...counts("stays", "new", "transferred_in", "replies", "offered", "answered", "abandoned"), level, abandonment, asa, aht, ...counts("transferred_out", "open")],
  },
  tags: OF_RESPONSES,
};
export type Subject = keyof typeof SUBJECTS;

const OF_OUTBOUND = [...counts("dialled", "connected", "outbound_handled"), timed("outbound_aht_s", 0, "outbound_handled")];

/** The columns of outbound work, if a report's total has any. */
export const outboundColumns = (total: Row): Metric[] => (OF_OUTBOUND.some(({ name }) => numberIn(total, name)) ? OF_OUTBOUND : []);

const OF_PEOPLE: Record<string, [Metric, Metric] | undefined> = {
  service_level: [share("human_service_level", 1, "human_offered"), share("first_service_level", 1, "offered")],
  asa_s: [timed("human_asa_s", -1, "human_answered"), timed("first_asa_s", -1, "answered")],
};

/** A report's metrics where an AI agent answers too: those of people lead, and the first answer is named as such. */
export function metricsWithAi(subject: Subject): { headlines: Metric[]; columns: Metric[] } {
  const { headlines, columns } = SUBJECTS[subject];
  const pairs = (metric: Metric): Metric[] => OF_PEOPLE[metric.name] ?? [metric];
  // Entries are not counted by channel.
  const inTable = (metric: Metric): Metric[] => (subject === "channels" ? pairs(metric).slice(-1) : pairs(metric));
  return { headlines: headlines.flatMap((metric) => pairs(metric).slice(0, 1)), columns: columns.flatMap(inTable) };
}

/** The column of a response time that counts only opening hours. Other names stay. */
export const inOpeningHours = (name: string): string => name.replace(/_(p\d0_s)$/, "_open_$1");

export interface Change {
  direction: -1 | 0 | 1;
  /** Without a sign: percentage points for a rate, otherwise in the metric's own unit. */
  size: number;
  tone: "plain" | "good" | "bad";
}

/** The difference between the two figures as they are shown; none if either was not measured. */
export function changeOf({ unit, better }: Metric, value: number | null, before: number | null): Change | undefined {
  if (value === null || before === null) return undefined;
  const difference = unit === "share" ? (Math.round(value * 1000) - Math.round(before * 1000)) / 10 : Math.round(value) - Math.round(before);
  const direction = difference > 0 ? 1 : difference < 0 ? -1 : 0;
  return { direction, size: Math.abs(difference), tone: direction * better === 0 ? "plain" : direction === better ? "good" : "bad" };
}
