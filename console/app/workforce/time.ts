// Times as they read in a plan's time zone, whatever the browser's is. A `day` is a date such as 2027-03-28.

import { now } from "../api/session";
import { type Metric, UNKNOWN } from "../lib/format";
import { locale } from "../lib/language";
import { shared } from "./messages";

const DAY_MS = 86_400_000;
/** A date that is further away than this needs its year. */
const NEAR_MS = 150 * DAY_MS;
const A_MONDAY = "2024-01-01";

function formatter(options: Intl.DateTimeFormatOptions, fixed?: string): (ms: number, zone: string) => string {
  const formats: Record<string, Intl.DateTimeFormat> = {};
  return (ms, timeZone) => {
    const tag = fixed ?? locale();
    return (formats[`${tag} ${timeZone}`] ??= new Intl.DateTimeFormat(tag, { hourCycle: "h23", timeZone, ...options })).format(ms);
  };
}

const TIME = { hour: "2-digit", minute: "2-digit" } as const;
const DATE = { weekday: "short", month: "short", day: "numeric" } as const;

function withYearIfFar(options: Intl.DateTimeFormatOptions): (ms: number, zone: string) => string {
  const [near, far] = [formatter(options), formatter({ ...options, year: "numeric" })];
  return (ms, zone) => (Math.abs(ms - now()) > NEAR_MS ? far : near)(ms, zone);
}

const [date, shortDate, weekday] = [withYearIfFar(DATE), formatter(DATE), formatter({ weekday: "short" })];
const numeric = formatter({ year: "numeric", month: "2-digit", day: "2-digit" }, "en-US");

export const clock = formatter(TIME, "en-GB");
export const monthDay = formatter({ month: "short", day: "numeric" });
export const dayTime = withYearIfFar({ ...DATE, ...TIME });

export const dayOf = (ms: number, zone: string): string => numeric(ms, zone).replace(/(\d+)\/(\d+)\/(\d+)/, "$3-$1-$2");
export const today = (zone: string): string => dayOf(now(), zone);
export const addDays = (day: string, days: number): string => new Date(Date.parse(day) + days * DAY_MS).toISOString().slice(0, 10);
export const mondayOf = (day: string): string => addDays(day, -((new Date(day).getUTCDay() + 6) % 7));
export const dayLabel = (day: string): string => date(Date.parse(day), "UTC");
/** Never with a year, for the days of a week that is named elsewhere. */
export const shortDay = (day: string): string => shortDate(Date.parse(day), "UTC");
/** 0 is Monday. */
export const weekdayName = (at: number): string => weekday(Date.parse(addDays(A_MONDAY, at)), "UTC");

/** Such as 22:00–06:00 +1. An end at midnight belongs to the day before. */
export function times(startMs: number, endMs: number, zone: string): string {
  const later = (Date.parse(dayOf(Math.max(startMs, endMs - 1), zone)) - Date.parse(dayOf(startMs, zone))) / DAY_MS;
  const end = endMs > startMs && clock(endMs, zone) === "00:00" ? "24:00" : clock(endMs, zone);
  return `${clock(startMs, zone)}–${end}${later > 0 ? ` +${later}` : ""}`;
}

export const hours = (value: Metric): string => (typeof value === "number" ? shared("in-hours", { n: Math.round(value * 100) / 100 }) : UNKNOWN);

/** A target's threshold, or the deadline of mail. */
export const threshold = (withinS: number): string => (withinS >= 3_600 ? hours(withinS / 3_600) : shared("in-seconds", { n: withinS }));
