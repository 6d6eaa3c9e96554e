// Today's intervals, as charts and as a table.

import type { VNode } from "preact";
import { count, type Metric, percent } from "../../lib/format";
import { Card, Table } from "../../ui/layout";
import type { Schemas } from "../api";
import { IntervalChart } from "../interval-chart";
import { clock } from "../time";
import { t } from "./messages";

type Interval = Schemas["WorkforceDayInterval"];

const isOpen = (interval: Interval): boolean => interval.forecast > 0 || !!interval.offered || interval.expected > 0;
const agents = (value: number): string => value.toFixed(1).replace("-0.0", "0.0");

export function Charts({ today, nowMs }: { today: Schemas["WorkforceOutlook"]; nowMs: number }): VNode | null {
  const open = today.intervals.map(isOpen);
  if (!open.includes(true)) return null;
  const rows = today.intervals.slice(open.indexOf(true), open.lastIndexOf(true) + 1);
  const values = (of: (row: Interval) => Metric): (number | null)[] => rows.map((row) => of(row) ?? null);
  const axis = { zone: today.zone, x: rows.map((row) => row.start_ms), marker: { x: nowMs, label: t("day-now") } };
  return (
    <>
      <Card title={t("day-contacts")}>
        <IntervalChart
          {...axis}
          label={t("day-contacts")}
          unit="count"
          series={[
            { label: t("day-actual"), color: "--series-1", kind: "bars", values: values((row) => row.offered) },
            { label: t("day-forecast"), color: "--soft", kind: "line", dashed: true, values: values((row) => row.forecast) },
            { label: t("day-reforecast"), color: "--series-2", kind: "line", values: values((row) => row.reforecast) },
          ]}
        />
      </Card>
      <div class="columns">
        <Card title={t("day-agents")}>
          <IntervalChart
            {...axis}
            label={t("day-agents")}
            unit="count"
            series={[
              { label: t("day-scheduled"), color: "--series-1", kind: "bars", values: values((row) => row.expected) },
              { label: t("day-required"), color: "--series-2", kind: "steps", values: values((row) => row.required) },
            ]}
          />
        </Card>
        <Card title={t("day-service-level")}>
          <IntervalChart
            {...axis}
            label={t("day-service-level")}
            unit="share"
            level={{ y: today.target, label: t("day-target") }}
            series={[
              { label: t("day-actual"), color: "--series-1", values: values((row) => row.service_level) },
              { label: t("day-simulated"), color: "--series-2", kind: "line", dashed: true, values: values((row) => row.simulated_service_level) },
            ]}
          />
        </Card>
      </div>
      <details class="card">
        <summary>{t("day-intervals")}</summary>
        <Table
          id="day-intervals"
          caption={t("day-intervals")}
          rows={rows}
          columns={[
            { label: t("time"), cell: (row) => clock(row.start_ms, today.zone) },
            { label: t("day-forecast"), number: true, cell: (row) => count(row.forecast) },
            { label: t("day-actual"), number: true, cell: (row) => count(row.offered) },
            { label: t("day-reforecast"), number: true, cell: (row) => count(row.reforecast) },
            { label: t("day-required"), number: true, cell: (row) => agents(row.required) },
            { label: t("day-scheduled"), number: true, cell: (row) => agents(row.expected) },
            { label: t("day-net"), number: true, cell: (row) => <span class={row.is_gap ? "day-short" : undefined}>{agents(row.net)}</span> },
            { label: t("day-service-level"), number: true, cell: (row) => percent(row.service_level) },
            { label: t("day-simulated"), number: true, cell: (row) => percent(row.simulated_service_level) },
          ]}
        />
      </details>
    </>
  );
}
