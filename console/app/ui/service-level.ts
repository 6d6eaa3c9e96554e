// A queue's row in the live view and on the wallboard, and how its service level compares with its target.

export interface ServiceLevel {
  within_ms: number;
  target_percent: number;
  offered: number;
  served: number;
  served_within: number;
}

export interface QueueRow {
  name: string;
  tenant?: number;
  en?: string | null;
  zh?: string | null;
  waiting: number;
  longest_wait_ms?: number | null;
  served?: number;
  abandoned?: number;
  service_level?: ServiceLevel | null;
  /** From the history. */
  today?: { answered: number; abandoned: number };
  /** From the history, if an AI agent was at work in the last hour. The service level is then that of people. */
  people?: { wait_ms: number | null; ai_accepted: number };
}

export type Grade = "plain" | "good" | "warn" | "bad";

/** This many percentage points below its target, a service level is bad. */
const FAR_BELOW_POINTS = 20;

type Counted = Pick<ServiceLevel, "offered" | "served_within" | "target_percent">;

/** From 0 to 1; null while nothing was offered. */
export const shareOf = (level?: Counted | null): number | null => (level?.offered ? level.served_within / level.offered : null);

export function gradeOf(level?: Counted | null): Grade {
  if (!level?.offered) return "plain";
  const reaches = (percent: number): boolean => level.served_within * 100 >= percent * level.offered - 1e-6;
  if (reaches(level.target_percent)) return "good";
  return reaches(level.target_percent - FAR_BELOW_POINTS) ? "warn" : "bad";
}

/** All queues together. Each queue's target weighs as much as its contacts; `within_ms` is set only if they all share it. */
export function overallLevel(queues: QueueRow[]): Counted & { within_ms?: number } {
  const levels = queues.flatMap((queue) => queue.service_level ?? []);
  const sum = (value: (level: ServiceLevel) => number): number => levels.reduce((total, level) => total + value(level), 0);
  const offered = sum((level) => level.offered);
  const within = new Set(levels.map((level) => level.within_ms));
  return {
    offered,
    served_within: sum((level) => level.served_within),
    target_percent: offered ? sum((level) => level.target_percent * level.offered) / offered : 0,
    within_ms: within.size === 1 ? [...within][0] : undefined,
  };
}

export const totalWaiting = (queues: QueueRow[]): number => queues.reduce((sum, queue) => sum + queue.waiting, 0);

/** Null while nobody waits. */
export function longestWait(queues: QueueRow[]): number | null {
  const waits = queues.flatMap((queue) => queue.longest_wait_ms ?? []);
  return waits.length ? Math.max(...waits) : null;
}

/** Whether somebody has already waited longer than the queue's target. */
export const isLate = ({ longest_wait_ms, service_level }: QueueRow): boolean => (longest_wait_ms ?? 0) > (service_level?.within_ms ?? Infinity);
