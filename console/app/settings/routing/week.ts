// Opening hours between the policy's ranges and a form's rows.

export const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/** Each weekday's hours, undefined if closed. */
export type Week = (string | undefined)[];

export interface Exception {
  from?: string;
  to?: string;
  hours?: string;
}

const openOrNot = (hours: string): string | undefined => (hours === "closed" ? undefined : hours);

export function weekOf(open: Record<string, string> = {}): Week {
  const week: Week = DAYS.map(() => undefined);
  for (const [days, hours] of Object.entries(open)) {
    const [from, to = from] = days.split("-");
    week.fill(openOrNot(hours), DAYS.indexOf(from), DAYS.indexOf(to) + 1);
  }
  return week;
}

/** Neighbouring days with equal hours become one range. */
export function rangesOf(week: Week): Record<string, string> {
  const open: Record<string, string> = {};
  for (let from = 0, to = 0; from < week.length; from = ++to) {
    while (to + 1 < week.length && week[to + 1] === week[from]) to += 1;
    const hours = week[from];
    if (hours) open[from === to ? DAYS[from] : `${DAYS[from]}-${DAYS[to]}`] = hours;
  }
  return open;
}

export const exceptionsOf = (except: Record<string, string> = {}): Exception[] =>
  Object.entries(except).map(([dates, hours]) => {
    const [from, to] = dates.split("..");
    return { from, to, hours: openOrNot(hours) };
  });

/** Null if two rows have the same dates. */
export function datesOf(exceptions: Exception[]): Record<string, string> | undefined | null {
  const dated = Object.fromEntries(exceptions.map(({ from, to, hours }) => [to && to !== from ? `${from}..${to}` : from, hours ?? "closed"]));
  if (Object.keys(dated).length < exceptions.length) return null;
  return exceptions.length > 0 ? dated : undefined;
}
