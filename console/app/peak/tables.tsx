// The forecast in numbers: its headlines, the plans side by side, and the details by queue.

import type { VNode } from "preact";
import type { Schemas } from "../api/client";
import { count, seconds } from "../lib/format";
import { Card, type Column, Table, Tile, Tiles } from "../ui/layout";
import { type Catalog, queueName } from "../ui/names";
import { gradeOf } from "../ui/service-level";
import { type Forecast, type Metric, METRICS, verdictOf } from "./forecast";
import { t } from "./messages";
import { type Outlook, PLANS_COMPARED } from "./outlook";
import { Ranged, rangeText, scenarioName, VerdictBadge } from "./parts";

export function Headlines({ forecast: { current }, catalog }: { forecast: Forecast; catalog?: Catalog }): VNode {
  // The total has a target only if all its queues share one.
  const targets = new Set(current.queues.map(({ name }) => catalog?.queues.find((one) => one.name === name)?.service_level?.target_percent));
  const [target_percent, level] = [targets.size === 1 ? [...targets][0] : undefined, current.total.service_level];
  const grade = target_percent && level ? gradeOf({ offered: 1, served_within: level.median, target_percent }) : undefined;
  return (
    <Tiles id="forecast">
      {METRICS.map(({ name, text }) => {
        const range = current.total[name];
        return (
          <Tile name={name} label={t(`metric-${name}`)} value={text(range?.median)} tone={name === "service_level" ? grade : undefined}>
            <span data-forecast={name}>{range ? t("likely", { range: rangeText(range, text) }) : t("not-forecast")}</span>
          </Tile>
        );
      })}
    </Tiles>
  );
}

interface Scenario {
  name: string;
  total?: Schemas["ForecastMetrics"];
  change?: Schemas["ForecastMetrics"];
  /** The hour as things are, with the same simulated customers. */
  baseline?: Schemas["ForecastMetrics"];
}

export function Comparison({ outlook, forecast, planCount }: { outlook: Outlook; forecast: Forecast; planCount: number }): VNode {
  const rows: Scenario[] = [
    { name: t("effect-now"), total: forecast.current.total },
    ...outlook.plans.map(({ plan, forecast }) =>
      ({ name: scenarioName(plan), total: forecast.proposed?.total, change: forecast.change?.total, baseline: forecast.current.total })),
  ];
  const column = (metric: Metric): Column<Scenario> => ({
    label: t(`metric-${metric.name}`),
    cell: ({ total, change, baseline }) => (
      <span class="row">
        <Ranged range={total?.[metric.name]} text={metric.text} />
        {change && (
          <span class="peak-ranged">
            <span><VerdictBadge verdict={verdictOf(metric, change[metric.name])} /></span>
            <small class="hint">{t("against", { value: metric.text(baseline?.[metric.name]?.median) })}</small>
          </span>
        )}
      </span>
    ),
  });
  const columns = [{ label: t("plan"), cell: ({ name }: Scenario) => name }, ...METRICS.filter((metric) => metric.better).map(column)];
  return (
    <Card id="comparison" title={t("comparison")} lead={outlook.isRunning ? t("forecasting") : t("comparison-lead")}>
      <Table caption={t("comparison")} columns={columns} rows={rows} />
      {planCount > PLANS_COMPARED && <p class="hint">{t("comparison-first", { count: PLANS_COMPARED })}</p>}
    </Card>
  );
}

export function Details({ forecast: { current, basis, runs }, catalog }: { forecast: Forecast; catalog?: Catalog }): VNode {
  const queue: Column<{ name: string }> = { label: t("queue"), cell: (row) => <bdi>{queueName(catalog, row.name)}</bdi> };
  const expected = METRICS.map(({ name, text }): Column<Schemas["ForecastQueue"]> =>
    ({ label: t(`metric-${name}`), number: true, cell: (row) => <Ranged range={row[name]} text={text} /> }));
  const measured: Column<Schemas["ForecastQueueBasis"]>[] = [
    { label: t("per-hour"), number: true, cell: (row) => count(row.per_hour) },
    { label: t("metric-aht_s"), number: true, cell: (row) => (row.handle_pooled ? t("pooled", { time: seconds(row.handle_s) }) : seconds(row.handle_s)) },
    { label: t("waiting"), number: true, cell: (row) => count(row.waiting) },
    { label: t("metric-handled"), number: true, cell: (row) => count(row.handled) },
    { label: t("metric-abandoned"), number: true, cell: (row) => count(row.abandoned) },
  ];
  return (
    <Card title={t("forecast-details")} lead={t("forecast-ranges", { runs, agents: current.agents })}>
      <Table caption={t("forecast-details")} columns={[queue, ...expected]} rows={current.queues} />
      <details>
        <summary>{t("forecast-basis")}</summary>
        <Table caption={t("forecast-basis")} columns={[queue, ...measured]} rows={basis.queues} />
      </details>
    </Card>
  );
}
