// A report's rows as values over time. Only counts are added up; rates and means are rebuilt from their counts.

export const INTERVALS = ["5m", "15m", "30m", "1h", "day", "week", "month"] as const;
export type Interval = (typeof INTERVALS)[number];

/** A row of any report. */
export type Row = Record<string, unknown>;

export interface Report {
  from: string;
  to: string;
  current: boolean;
  rows: Row[];
  total: Row;
}

type Values = (number | null)[];

export interface Timeline {
  /** Where each interval starts. */
  times: number[];
  /** Where the last one ends. */
  end: number;
  sums(name: string): Values;
  shares(part: string, whole: string): Values;
  /** A mean over all rows, each weighted by the count that it is the mean of. */
  means(name: string, weight: string): Values;
  /** One row's own values, for what cannot be combined, such as a median. */
  pick(name: string, isWanted: (row: Row) => boolean): Values;
}

const MINUTES = { "5m": 5, "15m": 15, "30m": 30, "1h": 60 };

export const numberIn = (row: Row | undefined, name: string): number | null => (typeof row?.[name] === "number" ? row[name] : null);
export const textIn = (row: Row, name: string): string | undefined => (typeof row[name] === "string" ? row[name] : undefined);

/** The start of the next interval, by the local clock. */
export function nextStart(ms: number, interval: Interval): number {
  const local = new Date(ms);
  const [year, month, day] = [local.getFullYear(), local.getMonth(), local.getDate()];
  if (interval === "month") return new Date(year, month + 1).getTime();
  if (interval === "week") return new Date(year, month, day + 7 - ((local.getDay() + 6) % 7)).getTime();
  if (interval === "day") return new Date(year, month, day + 1).getTime();
  const step = MINUTES[interval] * 60_000;
  return ms + step - ((((ms - local.getTimezoneOffset() * 60_000) % step) + step) % step);
}

/** An interval without rows counts zero, unless it is still to come or the history has not reached it. */
export function timelineOf(report: Report, interval: Interval, nowMs: number): Timeline {
  const [times, end] = [[] as number[], Date.parse(report.to)];
  for (let at = Date.parse(report.from); at < end; at = nextStart(at, interval)) times.push(at);
  const groups = times.map((): Row[] => []);
  const places = new Map(times.map((time, at) => [time, at]));
  for (const row of report.rows) {
    const start = Date.parse(textIn(row, "start") ?? report.from);
    groups[places.get(start) ?? Math.max(0, times.findLastIndex((time) => time <= start))]?.push(row);
  }
  const lastFilled = groups.findLastIndex((rows) => rows.length > 0);
  const lastKnown = report.current ? Math.max(lastFilled, times.findLastIndex((time) => time <= nowMs)) : lastFilled;
  const add = (value: (row: Row) => number): Values => groups.map((rows, at) => (at > lastKnown ? null : rows.reduce((sum, row) => sum + value(row), 0)));
  const sums = (name: string): Values => add((row) => numberIn(row, name) ?? 0);
  const divided = (parts: Values, wholes: Values): Values => wholes.map((whole, at) => (whole ? (parts[at] ?? 0) / whole : null));
  return {
    times,
    end,
    sums,
    shares: (part, whole) => divided(sums(part), sums(whole)),
    means(name, weight) {
      const weightOf = (row: Row): number => (numberIn(row, name) === null ? 0 : (numberIn(row, weight) ?? 0));
      return divided(add((row) => (numberIn(row, name) ?? 0) * weightOf(row)), add(weightOf));
    },
    pick: (name, isWanted) => groups.map((rows) => numberIn(rows.find(isWanted), name)),
  };
}
