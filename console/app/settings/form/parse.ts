// Durations, opening hours and numbers as people type them. Each parser returns null for what it cannot read.

/** Full-width letters, digits and punctuation as ASCII, trimmed. */
export const plain = (typed: string): string => typed.normalize("NFKC").replace(/。/g, ".").trim();

const UNITS: [name: string, ms: number, spelled: RegExp][] = [
  ["d", 86_400_000, /^(d|days?|天|日)$/],
  ["h", 3_600_000, /^(h|hrs?|hours?|个?小时|时|个?钟头)$/],
  ["min", 60_000, /^(m|mins?|minutes?|分钟?)$/],
  ["s", 1000, /^(s|secs?|seconds?|秒钟?)$/],
  ["ms", 1, /^(ms|milliseconds?|毫秒)$/],
];
const LONG_UNITS: [ms: number, spelled: RegExp][] = [[7 * 86_400_000, /^(w|weeks?|周|个?星期)$/], [365 * 86_400_000, /^(y|years?|年)$/]];

export type Unit = "ms" | "s" | "min" | "h" | "d";

/** Milliseconds of `30秒`, `1.5 hours`, `1h 30m` or `2:30` (minutes and seconds). A bare number counts in `bare`, if given. */
export function durationMs(typed: string, bare?: Unit): number | null {
  let text = plain(typed).toLowerCase().replace(/^半(?=个?小时|分|天)/, "0.5");
  const clock = /^(?:(\d+):)?(\d+):([0-5]\d)$/.exec(text);
  if (clock) text = `${clock[1] ?? 0}h${clock[2]}min${clock[3]}s`;
  if (/^\d+(\.\d+)?$/.test(text)) text += bare ?? (Number(text) === 0 ? "s" : "");
  if (!/^(\d+(\.\d+)?\s*\p{L}+\s*)+$/u.test(text)) return null;
  let total = 0;
  for (const [, amount, unit] of text.matchAll(/([\d.]+)\s*(\p{L}+)/gu)) {
    const ms = UNITS.find(([, , spelled]) => spelled.test(unit))?.[1] ?? LONG_UNITS.find(([, spelled]) => spelled.test(unit))?.[0];
    if (!ms) return null;
    total += Number(amount) * ms;
  }
  return Number.isSafeInteger(Math.round(total)) ? Math.round(total) : null;
}

/** A whole number of the largest unit that fits, as the server writes it: `90s`, `2h`. */
export function durationText(ms: number): string {
  const [name, size] = UNITS.find(([, each]) => ms >= each && ms % each === 0) ?? ["s", 1000];
  return `${ms / size}${name}`;
}

export function parseDuration(typed: string, bare?: Unit): string | null {
  const ms = durationMs(typed, bare);
  return ms === null ? null : durationText(ms);
}

const TIME = /^(上午|早上|凌晨|中午|下午|晚上)?(\d{1,2})(?:[:.点时]?(\d{2})分?|[点时](半)?)?(am|pm)?$/;

function minuteOfDay(text: string): number | null {
  const [, before, hours, minutes, half, after] = TIME.exec(text) ?? [];
  if (hours === undefined || Number(minutes ?? 0) > 59 || (after && Number(hours) > 12)) return null;
  let hour = Number(hours);
  if (hour === 12 && (after === "am" || before === "凌晨")) hour = 0;
  else if (hour === 12 && before === "晚上") hour = 24;
  else if (hour < 12 && (after === "pm" || before === "下午" || before === "晚上" || (before === "中午" && hour < 4))) hour += 12;
  const minute = hour * 60 + (half ? 30 : Number(minutes ?? 0));
  return minute <= 1440 ? minute : null;
}

const clockText = (minute: number): string => [Math.floor(minute / 60), minute % 60].map((part) => String(part).padStart(2, "0")).join(":");

/** `13:30` for `1:30 pm` or `下午1点半`. Midnight is `00:00`. */
export function parseTime(typed: string): string | null {
  const minute = minuteOfDay(plain(typed).toLowerCase().replace(/\s+/g, ""));
  return minute === null ? null : clockText(minute % 1440);
}

/** `09:00-12:00, 13:00-17:30` for `9-12，1pm to 5:30pm`. An empty text means closed. */
export function parseHours(typed: string): string | null {
  const text = plain(typed).toLowerCase();
  if (/^(|closed|休息|关闭|不营业)$/.test(text)) return "";
  if (/^(24 ?h(ours)?|all day|全天|24小时)$/.test(text)) return "00:00-24:00";
  const joined = text.replace(/\s*([-~\u2010-\u2015\u2212\u301C至到]+|to)\s*/g, "-").replace(/\s+(?=[ap]m)/g, "").replace(/(?<=[午上晨])\s+/g, "");
  const ranges: string[] = [];
  for (const range of joined.split(/[,;、\s]+/).filter(Boolean)) {
    const [from = null, to = null, ...more] = range.split("-").map(minuteOfDay);
    if (from === null || to === null || more.length > 0 || from === 1440) return null;
    // `9-5` is far more often an office day than a night shift, so it is not guessed.
    if (to > 0 && to <= from && /^\d{1,2}-\d$/.test(range) && from <= 720) return null;
    ranges.push(`${clockText(from)}-${clockText(to || 1440)}`);
  }
  return ranges.join(", ") || null;
}

/** Also `１，０００` and `80%`. */
export function parseNumber(typed: string): number | null {
  const text = plain(typed).replace(/,(?=\d{3}(\D|$))|\s*%$/g, "");
  return /^-?(\d+\.?\d*|\.\d+)$/.test(text) ? Number(text) : null;
}
