// Periods of whole days in the browser's time zone, and the period before one.

import { isoDay } from "../lib/dates";

/** Two dates, both included; or two times, of which the second is excluded. */
export interface Period {
  from: string;
  to: string;
}

const DAY_MS = 86_400_000;

export const PRESETS = ["today", "yesterday", "last-7", "last-30", "this-month", "last-month"] as const;
export type Preset = (typeof PRESETS)[number];

export function presetPeriod(preset: Preset, nowMs: number): Period {
  const ago = (days: number): string => isoDay(nowMs, days);
  const dayOfMonth = new Date(nowMs).getDate();
  switch (preset) {
    case "today": return { from: ago(0), to: ago(0) };
    case "yesterday": return { from: ago(1), to: ago(1) };
    case "last-7": return { from: ago(6), to: ago(0) };
    case "last-30": return { from: ago(29), to: ago(0) };
    case "this-month": return { from: ago(dayOfMonth - 1), to: ago(0) };
    case "last-month": return { from: `${ago(dayOfMonth).slice(0, 8)}01`, to: ago(dayOfMonth) };
  }
}

/** Not a number, or less than one, for dates that are missing or in the wrong order. */
export const daysOf = ({ from, to }: Period): number => Math.round((Date.parse(to) - Date.parse(from)) / DAY_MS) + 1;

function shifted(ms: number, days: number): number {
  const local = new Date(ms);
  return local.setDate(local.getDate() + days);
}

/**
 * As many days, directly before. While the period is still running, the earlier one ends at the same point, so that a morning is
 * compared with a morning.
 */
export function periodBefore(period: Period, nowMs: number): Period | undefined {
  const [days, start] = [daysOf(period), new Date(`${period.from}T00:00`).getTime()];
  const [from, to] = [shifted(start, -days), Math.min(start, shifted(nowMs, -days))];
  return from >= 0 && to > from ? { from: new Date(from).toISOString(), to: new Date(to).toISOString() } : undefined;
}
