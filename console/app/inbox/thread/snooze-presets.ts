// The usual times to snooze until, in the browser's time zone.

import { weekdayTime } from "../../lib/dates";
import { now } from "../state/clock";
import { t } from "../state/text";

const HOUR_MS = 3_600_000;
const MORNING_HOUR = 9;

export interface SnoozePreset {
  id: string;
  label: string;
  detail: string;
  /** None: until the customer writes. */
  forMs?: number;
}

export function snoozePresets(at = now()): SnoozePreset[] {
  const today = new Date(at);
  const morning = (days: number): number => new Date(today.getFullYear(), today.getMonth(), today.getDate() + days, MORNING_HOUR).getTime();
  const preset = (id: string, until: number): SnoozePreset => ({ id, label: t(`snooze-${id}`), detail: weekdayTime(until), forMs: until - at });
  return [
    { id: "reply", label: t("snooze-reply"), detail: "" },
    preset("hour", at + HOUR_MS),
    preset("later", at + 3 * HOUR_MS),
    preset("tomorrow", morning(1)),
    preset("week", morning((8 - today.getDay()) % 7 || 7)),
  ];
}
