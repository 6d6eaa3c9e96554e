// The simulated effect of a request on the service level.

import type { VNode } from "preact";
import { percent } from "../../lib/format";
import { visible } from "../../lib/text";
import { Badge, Notice } from "../../ui/feedback";
import { type Column, Table } from "../../ui/layout";
import type { Schemas } from "../api";
import { IntervalChart } from "../interval-chart";
import { dayLabel, dayTime, hours } from "../time";
import { t } from "./messages";

export type Effect = Schemas["WorkforceRequestEffect"];

const change = (before?: number | null, after?: number | null): string => `${percent(before)} → ${percent(after)}`;

export function EffectView({ effect, zone }: { effect: Effect; zone: string }): VNode {
  const { days, intervals, worst, unpublished_days: unknown, breaches } = effect;
  const columns: Column<Effect["days"][number]>[] = [
    { label: t("day"), cell: (one) => <>{dayLabel(one.day)} {one.misses_target && <Badge tone="bad">{t("below-target")}</Badge>}</> },
    { label: t("level-before"), number: true, cell: (one) => percent(one.before.service_level) },
    { label: t("level-after"), number: true, cell: (one) => <strong>{percent(one.after.service_level)}</strong> },
    { label: t("level-target"), number: true, cell: (one) => percent(one.target) },
    { label: t("abandonment-change"), number: true, cell: (one) => change(one.before.abandonment, one.after.abandonment) },
  ];
  const series = [
    { label: t("level-before"), values: intervals.map((one) => one.before ?? null), color: "--series-1", kind: "line" as const, dashed: true },
    { label: t("level-after"), values: intervals.map((one) => one.after ?? null), color: "--series-2", kind: "line" as const },
  ];
  const facts = [
    effect.lost_hours > 0 && t("effect-lost", { hours: hours(effect.lost_hours) }),
    worst && t("effect-worst", { time: dayTime(worst.start_ms, zone), change: change(worst.before, worst.after) }),
    effect.others_on_leave > 0 && t("effect-others", { count: effect.others_on_leave }),
  ].filter(Boolean);
  return (
    <div class="stack" id="request-effect">
      {breaches.map((one) => <Notice tone="bad">{visible(one.text)}</Notice>)}
      {unknown.length > 0 && <Notice>{t("effect-unpublished", { count: unknown.length, day: dayLabel(unknown[0]) })}</Notice>}
      {!days.length && !unknown.length && <Notice tone="good">{t("effect-none")}</Notice>}
      {days.length > 0 && <Table id="effect-days" caption={t("effect")} columns={columns} rows={days} attributes={(one) => ({ key: one.day, "data-day": one.day })} />}
      {facts.length > 0 && <ul class="my-notices">{facts.map((fact) => <li>{fact}</li>)}</ul>}
      {days.length > 0 && (
        <IntervalChart label={t("effect")} zone={zone} unit="share" x={intervals.map((one) => one.start_ms)} series={series} level={{ y: days[0].target, label: t("level-target") }} />
      )}
    </div>
  );
}
