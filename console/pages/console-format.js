// Numbers, durations, times and names as the console writes them: in the reader's language and the browser's time zone.

import { visibleName } from "./text.js";
import { known, language, t } from "./words.js";

/** @typedef {number|null|undefined} Metric */

/** What was not measured is not shown as zero. */
export const UNKNOWN = "–";
export const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @param {Metric} value */
export const count = (value) => (typeof value === "number" ? Math.round(value).toLocaleString("en") : UNKNOWN);

/** @param {Metric} share From 0 to 1. */
export const percent = (share) => (typeof share === "number" ? `${Math.round(share * 1000) / 10}%` : UNKNOWN);

/** @param {Metric} ms @returns {string} Such as 4:05 or 1:04:05. */
export function duration(ms) {
  if (typeof ms !== "number") return UNKNOWN;
  const whole = Math.max(0, Math.round(ms / 1000));
  const [hours, minutes, rest] = [Math.floor(whole / 3600), Math.floor(whole / 60) % 60, String(whole % 60).padStart(2, "0")];
  return hours ? `${hours}:${String(minutes).padStart(2, "0")}:${rest}` : `${minutes}:${rest}`;
}

/** @param {Metric} value In seconds. */
export const seconds = (value) => duration(typeof value === "number" ? value * 1000 : value);

/** @param {number} ms A duration within a sentence. */
export const durationWords = (ms) => (Math.abs(ms) < 120_000
  ? t("in-seconds", { n: Math.abs(ms) < 1000 ? Math.round(ms) / 1000 : Math.round(ms / 100) / 10 })
  : t("in-minutes", { n: Math.round(ms / 6000) / 10 }));

/** @param {Intl.DateTimeFormatOptions} options @returns {(ms: number) => string} */
function times(options) {
  const [en, zh] = ["en", "zh-CN"].map((locale) => new Intl.DateTimeFormat(locale, { hourCycle: "h23", ...options }));
  return (ms) => (language() === "zh" ? zh : en).format(ms);
}
export const dateTime = times({ dateStyle: "medium", timeStyle: "short" });
export const monthDay = times({ month: "short", day: "numeric" });
export const hourMinute = times({ timeStyle: "short" });
export const clock = times({ timeStyle: "medium" });

/** @param {number} ms @param {number} [daysBefore] @returns {string} A date as a date field holds it. */
export function isoDay(ms, daysBefore = 0) {
  /** @param {number} at @param {string} timeZone */
  const day = (at, timeZone) => {
    const parts = new Intl.DateTimeFormat("en", { year: "numeric", month: "2-digit", day: "2-digit", timeZone }).formatToParts(at);
    return ["year", "month", "day"].map((type) => parts.find((part) => part.type === type)?.value).join("-");
  };
  // Counted in UTC, where every day has 24 hours.
  return day(Date.parse(day(ms, zone)) - daysBefore * 86_400_000, "UTC");
}

/** @param {string} id @param {string|null} [code] Shown if the id has no words, as for a code of a newer node. */
export const word = (id, code) => (known(id) ? t(id) : visibleName(code ?? UNKNOWN));

/** @param {Blob} blob @param {string} name */
export function download(blob, name) {
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(blob), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
