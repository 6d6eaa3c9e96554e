// What the wallboard's stream sends, and the one word that sums it up.

import { date } from "../lib/dates";
import { type Grade, gradeOf, isLate, overallLevel, type QueueRow, shareOf, totalWaiting } from "../ui/service-level";

export interface WallView {
  log_time?: number;
  speed?: number;
  /** The service levels are not known yet. */
  isLoading?: boolean;
  /** Their tenants are missing from every figure. */
  silent_shards?: number[];
  queues: QueueRow[];
  agents: Record<string, number | undefined>;
  rates?: { in_per_min: number; out_per_min: number } | null;
  totals?: { in_service: number; served: number; abandoned: number } | null;
  refused?: Record<string, number> | null;
  counted_since?: number | null;
  wrap_ups?: { tenant: number; code: string | null; en?: string | null; zh?: string | null; count: number }[];
  evenness?: { jain: number | null; idle_gap_ms: number | null } | null;
  classes?: { tenant: number; name: string | null; n: number; p50_ms: number; p95_ms: number }[];
  findings?: { tenant: number; rule: string | null; severity: string; count: number; last_ms: number }[];
}

/** Running totals that began before today give way to today's counts, if the history has them. */
export const showsToday = ({ queues, counted_since, log_time }: WallView): boolean =>
  !!counted_since && date(counted_since) !== date(log_time ?? Date.now()) && queues.every((queue) => queue.today);

export const STATUS_GRADES = {
  normal: "good", busy: "warn", "below-target": "warn", "far-below-target": "bad", overloaded: "bad", unstaffed: "bad", unknown: "plain", loading: "plain",
} as const satisfies Record<string, Grade>;
export type Status = keyof typeof STATUS_GRADES;

/** More waiting contacts than this for each working agent are an overload. */
const OVERLOAD_PER_AGENT = 3;
/** A lower service level is not normal, however low its target. */
const NORMAL_SHARE_MIN = 0.5;

/** The worst that is true. One queue below its target is enough, because an average would hide it. */
export function statusOf({ queues, agents, isLoading }: Pick<WallView, "queues" | "agents" | "isLoading">): Status {
  if (isLoading) return "loading";
  const [waiting, ready, overall] = [totalWaiting(queues), agents.ready ?? 0, overallLevel(queues)];
  const working = ready + (agents.busy ?? 0) + (agents.wrap_up ?? 0);
  if (waiting > 0 && working === 0) return "unstaffed";
  if (waiting > OVERLOAD_PER_AGENT * working) return "overloaded";
  if (gradeOf(overall) === "bad") return "far-below-target";
  if (queues.some((queue) => ["warn", "bad"].includes(gradeOf(queue.service_level)))) return "below-target";
  return waiting > ready || queues.some(isLate) || (shareOf(overall) ?? 1) < NORMAL_SHARE_MIN ? "busy" : "normal";
}
