// Dates and times in the reader's language and the browser's time zone.

import { locale } from "./language";

function formatter(options: Intl.DateTimeFormatOptions): (ms: number) => string {
  const formats: Record<string, Intl.DateTimeFormat> = {};
  return (ms) => (formats[locale()] ??= new Intl.DateTimeFormat(locale(), { hourCycle: "h23", ...options })).format(ms);
}

export const dateTime = formatter({ dateStyle: "medium", timeStyle: "short" });
export const date = formatter({ dateStyle: "medium" });
export const monthDay = formatter({ month: "short", day: "numeric" });
export const hourMinute = formatter({ timeStyle: "short" });
export const clock = formatter({ timeStyle: "medium" });
export const weekdayTime = formatter({ weekday: "short", hour: "2-digit", minute: "2-digit" });
export const openingTime = formatter({ weekday: "long", month: "long", day: "numeric", hour: "2-digit", minute: "2-digit", timeZoneName: "short" });

/** The date as a date field holds it, a number of calendar days earlier. */
export function isoDay(ms: number, daysBefore = 0): string {
  const local = new Date(ms);
  return new Date(Date.UTC(local.getFullYear(), local.getMonth(), local.getDate() - daysBefore)).toISOString().slice(0, 10);
}
