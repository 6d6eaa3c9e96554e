// Numbers and durations as the workplace writes them.

import { common } from "./common";

export type Metric = number | null | undefined;

/** What was not measured is not shown as zero. */
export const UNKNOWN = "–";
export const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;

export const count = (value: Metric): string => (typeof value === "number" ? Math.round(value).toLocaleString("en") : UNKNOWN);

/** A share from 0 to 1. */
export const percent = (share: Metric): string => (typeof share === "number" ? `${Math.round(share * 1000) / 10}%` : UNKNOWN);

/** Such as 4:05 or 1:04:05. */
export function duration(ms: Metric): string {
  if (typeof ms !== "number") return UNKNOWN;
  const whole = Math.max(0, Math.round(ms / 1000));
  const [hours, minutes, rest] = [Math.floor(whole / 3600), Math.floor(whole / 60) % 60, String(whole % 60).padStart(2, "0")];
  return hours ? `${hours}:${String(minutes).padStart(2, "0")}:${rest}` : `${minutes}:${rest}`;
}

export const seconds = (value: Metric): string => duration(typeof value === "number" ? value * 1000 : value);

/** A duration within a sentence. */
export function durationWords(ms: number): string {
  if (Math.abs(ms) >= 120_000) return common("in-minutes", { n: Math.round(ms / 6000) / 10 });
  return common("in-seconds", { n: Math.abs(ms) < 1000 ? Math.round(ms) / 1000 : Math.round(ms / 100) / 10 });
}
