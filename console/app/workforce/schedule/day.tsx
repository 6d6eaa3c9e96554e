// One day of a schedule by time of day, with breaks, leave, and the shifts that began the night before.

import type { VNode } from "preact";
import { now } from "../../api/session";
import { visibleName } from "../../lib/text";
import { clock, times } from "../time";
import { type Bar, Legend, Timeline } from "../timeline";
import { t } from "./messages";
import type { Person, Shift, Slot, View } from "./model";

const KINDS: Record<string, Bar["kind"] | undefined> = { break: "break", meal: "meal", leave: "leave" };

export const barsOf = (shift: Shift): Bar[] => [
  { startMs: shift.start_ms, endMs: shift.end_ms, kind: "work", title: visibleName(shift.shift_type) },
  ...shift.activities.map(({ kind, start_ms, end_ms }) => ({ startMs: start_ms, endMs: end_ms, kind: KINDS[kind] ?? "other", title: t(`activity-${kind}`) })),
];

export function Day({ view, day, people, open }: { view: View; day: View["days"][number]; people: Person[]; open(slot: Slot): void }): VNode {
  const isInDay = (shift: Shift): boolean => shift.end_ms > day.start_ms && shift.start_ms < day.end_ms;
  const working = people.map((person) => ({ person, shifts: person.shifts.filter(isInDay) })).filter(({ shifts }) => shifts.length > 0);
  const all = working.flatMap(({ shifts }) => shifts);
  if (all.length === 0) return <p class="hint loading">{t("nobody-works")}</p>;
  const label = (shift: Shift): string =>
    (shift.day === day.day ? times(shift.start_ms, shift.end_ms, view.zone) : t("from-day-before", { end: clock(shift.end_ms, view.zone) }));
  const rows = working.toSorted((one, other) => one.shifts[0].start_ms - other.shifts[0].start_ms).map(({ person, shifts }) => ({
    key: person.id,
    label: <bdi>{visibleName(person.name)}</bdi>,
    bars: [...shifts.flatMap(barsOf), ...person.leave.map((one): Bar => ({ startMs: one.from_ms, endMs: one.until_ms, kind: "leave", title: t("on-leave") }))],
    end: <span class="hint">{shifts.map(label).join(", ")}</span>,
  }));
  function pick(person: string): void {
    const shift = working.find((one) => one.person.id === person)?.shifts.at(-1);
    if (shift) open({ person, day: shift.day, shift });
  }
  const [fromMs, toMs] = [Math.max(day.start_ms, Math.min(...all.map((one) => one.start_ms))), Math.max(...all.map((one) => one.end_ms))];
  return (
    <div>
      <Timeline id="timeline" zone={view.zone} fromMs={fromMs} toMs={toMs} rows={rows} nowMs={now()} onPick={pick} />
      <Legend kinds={[["work", t("on-queues")], ["break", t("activity-break")], ["meal", t("activity-meal")], ["other", t("other-activities")], ["leave", t("on-leave")]]} />
    </div>
  );
}
