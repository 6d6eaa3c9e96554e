// What comes next in an agent's published shifts.

import type { Schemas } from "../../api/client";

type Shift = Pick<Schemas["WorkforceMyShift"], "start_ms" | "end_ms" | "activities">;

export interface NextEvent {
  /** A shift's `start` or `end`, an activity's start, or the end of the current activity. */
  what: "start" | "end" | "activity" | "return";
  kind?: string;
  atMs: number;
}

export function nextEvent(shifts: Shift[], nowMs: number): NextEvent | undefined {
  const shift = shifts.find((one) => one.end_ms > nowMs);
  if (!shift) return undefined;
  if (shift.start_ms > nowMs) return { what: "start", atMs: shift.start_ms };
  const activity = shift.activities.find((one) => one.end_ms > nowMs);
  if (!activity) return { what: "end", atMs: shift.end_ms };
  const { kind, start_ms, end_ms } = activity;
  return start_ms > nowMs ? { what: "activity", kind, atMs: start_ms } : { what: "return", kind, atMs: end_ms };
}
