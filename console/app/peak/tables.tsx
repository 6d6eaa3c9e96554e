// The forecast by queue, and what it starts from.

import type { VNode } from "preact";
import type { Schemas } from "../api/client";
import { count, seconds } from "../lib/format";
import { locale } from "../lib/language";
import { Card, type Column, Table } from "../ui/layout";
import { type Catalog, queueName } from "../ui/names";
import { type Forecast, METRICS } from "./forecast";
import { t } from "./messages";
import { Ranged } from "./parts";

/** What the forecast has learnt from, in one line. */
export function Learnt({ forecast: { current, basis }, catalog }: { forecast: Forecast; catalog?: Catalog }): VNode {
  const unusual = basis.queues.filter((queue) => queue.unusual).map(({ name }) => queueName(catalog, name));
  const sentences = [
    basis.stored_days ? t("learnt", { days: basis.stored_days }) : t("learnt-nothing"),
    unusual.length > 0 && t("learnt-unusual", { queues: new Intl.ListFormat(locale()).format(unusual) }),
    current.agents_at_end !== current.agents && t("learnt-shifts", { now: current.agents, then: current.agents_at_end }),
  ];
  return <p class="hint">{sentences.filter(Boolean).join(" ")}</p>;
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
