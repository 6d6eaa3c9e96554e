// The recent past of a live figure, in even steps.

export interface Trend<Name extends string> {
  /** In milliseconds, one step apart. */
  times: number[];
  samples: (Record<Name, number | null> | null)[];
}

/** A pause of up to this many steps is only a late answer. A longer one stays a gap. */
const LATE_STEPS = 2;

/** The trend with the newest sample of each step, and at most `length` steps. */
export function withSample<Name extends string>(
  trend: Trend<Name> | undefined, atMs: number, sample: Record<Name, number | null>, stepMs: number, length: number,
): Trend<Name> {
  const time = Math.floor(atMs / stepMs) * stepMs;
  const passed = (time - (trend?.times.at(-1) ?? -Infinity)) / stepMs;
  if (!trend || passed < 0 || passed >= length) return { times: [time], samples: [sample] };
  const filler = passed <= LATE_STEPS ? (trend.samples.at(-1) ?? null) : null;
  const before = passed === 0 ? trend.samples.slice(0, -1) : [...trend.samples, ...Array.from({ length: passed - 1 }, () => filler)];
  const samples = [...before, sample].slice(-length);
  return { times: samples.map((_, at) => time - (samples.length - 1 - at) * stepMs), samples };
}

export const valuesOf = <Name extends string>({ samples }: Trend<Name>, name: Name): (number | null)[] => samples.map((sample) => sample?.[name] ?? null);
