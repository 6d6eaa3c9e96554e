// What a schedule achieves: its headline figures, coverage, simulated service level, and the rules that it breaks.

import type { VNode } from "preact";
import { count, type Metric, percent, seconds } from "../../lib/format";
import { visible, visibleName } from "../../lib/text";
import type { Series } from "../../ui/chart";
import { Badge, type Tone } from "../../ui/feedback";
import { Card, type Column, Table, Tile, Tiles } from "../../ui/layout";
import { gradeOf } from "../../ui/service-level";
import { IntervalChart } from "../interval-chart";
import { Scroller } from "../scroller";
import { hours, threshold } from "../time";
import type { Simulation } from "./editing";
import { t } from "./messages";
import type { Evaluated, Slot, View } from "./model";

type Service = Evaluated["evaluation"]["total"];

interface Results {
  view: View;
  simulation: Simulation;
}

const ABANDONMENT_SHOWN_MIN = 0.0005;

export const toneOf = (level: Metric, target: number): Tone =>
  (typeof level === "number" ? gradeOf({ offered: 1, served_within: level, target_percent: target * 100 }) : "plain");

export function Headlines({ view, simulation: { result, before, isStale } }: Results): VNode {
  const [total, earlier] = [result?.evaluation.total, before?.evaluation.total];
  const [low, high] = result?.evaluation.service_level_interval ?? [];
  function tile(name: keyof Service, label: string, write: (value: Metric) => string, tone?: Tone): VNode {
    const [now, then] = [write(total?.[name]), write(earlier?.[name])];
    return (
      <Tile name={name} label={label} value={now} tone={tone}>
        {earlier && now !== then ? t("was", { value: then }) : t("simulated")}
        {name === "service_level" && high !== undefined && <div id="level-interval">{t("level-interval", { low: percent(low), high: percent(high) })}</div>}
      </Tile>
    );
  }
  return (
    <div id="headlines" class="schedule-result" aria-busy={isStale} aria-live="polite" data-revision={result?.revision}>
      <Tiles>
        {tile("service_level", t("metric-service_level"), percent, toneOf(total?.service_level, view.target))}
        {/* Without a patience among the targets next to nobody abandons, which is no result. */}
        {(total?.abandonment ?? 0) >= ABANDONMENT_SHOWN_MIN ? tile("abandonment", t("metric-abandonment"), percent) : tile("wait_s", t("metric-mean_wait_s"), seconds)}
        {tile("occupancy", t("metric-occupancy"), percent)}
        <Tile name="paid_hours" label={t("paid-hours")} value={hours(view.paid_hours)}>{view.absence > 0 && t("with-absence", { share: percent(view.absence) })}</Tile>
        <Tile name="breaches" label={t("breaches")} value={count(view.breaches.length)} tone={view.breaches.length > 0 ? "warn" : "plain"} />
      </Tiles>
    </div>
  );
}

export function Charts({ view, simulation, day }: Results & { day?: View["days"][number] }): VNode {
  const inDay = view.coverage.filter(({ start_ms }) => !day || (start_ms >= day.start_ms && start_ms < day.end_ms));
  // The closed hours at either end are left out, but for the interval that ends the last step.
  const isOpen = (one: View["coverage"][number]): boolean => one.required > 0 || one.scheduled > 0;
  const [first, last] = [inDay.find(isOpen) ?? inDay[0], inDay[inDay.findLastIndex(isOpen) + 1] ?? inDay.at(-1)];
  const isShown = ({ start_ms }: { start_ms: number }): boolean => start_ms >= first.start_ms && start_ms <= last.start_ms;
  const [coverage, intervals] = [view.coverage.filter(isShown), simulation.result?.evaluation.intervals.filter(isShown)];
  const staff: Series[] = [
    { label: t("required"), values: coverage.map((one) => one.required), color: "--series-2", kind: "steps" },
    { label: t("scheduled"), values: coverage.map((one) => one.scheduled), color: "--series-1", kind: "steps" },
  ];
  if (view.absence > 0) staff.push({ label: t("expected"), values: coverage.map((one) => one.expected), color: "--series-3", kind: "steps", dashed: true });
  return (
    <div class={day ? "columns" : "stack"}>
      <Card id="coverage" title={t("coverage")} lead={t("coverage-lead")}>
        <IntervalChart label={t("coverage")} zone={view.zone} unit="count" x={coverage.map((one) => one.start_ms)} series={staff} />
      </Card>
      <Card id="levels" title={t("simulated-level")} lead={simulation.result ? t("levels-lead", { count: simulation.result.evaluation.replications }) : !simulation.error && t("simulating")}>
        {intervals && (
          <div class="schedule-result" aria-busy={simulation.isStale}>
            <IntervalChart label={t("simulated-level")} zone={view.zone} unit="share" x={intervals.map((one) => one.start_ms)} level={{ y: view.target, label: percent(view.target) }}
              series={[{ label: t("metric-service_level"), values: intervals.map((one) => one.service.service_level ?? null), color: "--series-1", kind: "line" }]} />
          </div>
        )}
      </Card>
    </div>
  );
}

export function Queues({ simulation }: Pick<Results, "simulation">): VNode | null {
  const queues = simulation.result?.evaluation.queues ?? [];
  const columns: Column<Evaluated["evaluation"]["queues"][number]>[] = [
    { label: t("queue"), cell: ({ queue }) => <bdi>{visibleName(queue)}</bdi> },
    { label: t("metric-offered"), number: true, cell: ({ service }) => count(service.offered) },
    { label: t("queue-target"), number: true, cell: ({ target, within_s }) => t("share-within", { share: percent(target), within: threshold(within_s) }) },
    { label: t("metric-service_level"), number: true, cell: ({ service, target }) => <Badge tone={toneOf(service.service_level, target)}>{percent(service.service_level)}</Badge> },
    { label: t("metric-abandonment"), number: true, cell: ({ service }) => percent(service.abandonment) },
    { label: t("metric-mean_wait_s"), number: true, cell: ({ service }) => seconds(service.wait_s) },
  ];
  return queues.length > 0 ? <Card title={t("queues")}><Table id="by-queue" caption={t("queues")} columns={columns} rows={queues} /></Card> : null;
}

export function Breaches({ view, open }: { view: View; open?(slot: Slot): void }): VNode {
  const people = new Map(view.people.map((person) => [person.id, person]));
  return (
    <Scroller rows="li">
      <ul class="schedule-breaches" tabindex={0} aria-label={t("breaches")}>
        {view.breaches.map(({ person, shift: id, text }) => {
          const shift = people.get(person)?.shifts.find((one) => one.id === id);
          return <li>{shift && open ? <button type="button" onClick={() => open({ person, day: shift.day, shift })}>{visible(text)}</button> : visible(text)}</li>;
        })}
      </ul>
    </Scroller>
  );
}
