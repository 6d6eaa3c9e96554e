// The charts of each report.

import type { VNode } from "preact";
import { date, dateTime } from "../lib/dates";
import { count, seconds } from "../lib/format";
import { useLoad } from "../lib/hooks";
import { navigate } from "../lib/route";
import { Chart, PALETTE, paletteColor, type Ranked, Ranking, type Series } from "../ui/chart";
import { readDispositions } from "../ui/dispositions";
import { Loading } from "../ui/feedback";
import { Card } from "../ui/layout";
import { type Catalog, labelOf, queueName } from "../ui/names";
import { between, conversationsHref, searchForTotal } from "./links";
import { metricLabel, t } from "./messages";
import { type Subject, type Unit, WRITE } from "./metrics";
import { hasAi } from "./people";
import type { Query } from "./requests";
import { rowName } from "./table";
import { type Interval, numberIn, type Report, type Row, textIn, type Timeline } from "./timeline";

/** A count added up over the rows that share a key, such as the intervals of one queue. Largest first. */
function totalsBy(rows: Row[], key: (row: Row) => string | undefined, name: string): { row: Row; value: number }[] {
  const totals = new Map<string, { row: Row; value: number }>();
  for (const row of rows) {
    const id = key(row);
    if (id !== undefined) totals.set(id, { row, value: (totals.get(id)?.value ?? 0) + (numberIn(row, name) ?? 0) });
  }
  return [...totals.values()].filter(({ value }) => value > 0).sort((a, b) => b.value - a.value);
}

function RankingCard({ title, rows, text = count }: { title: string; rows: Ranked[]; text?(value: number): string }): VNode | null {
  return rows.some(({ value }) => value > 0) ? <Card title={title}><Ranking rows={rows} text={text} /></Card> : null;
}

function Dispositions({ report, title }: { report: Report; title: string }): VNode | null {
  const { data: codes, error } = useLoad(readDispositions, []);
  if (!codes && !error) return <Card title={title}><Loading /></Card>;
  const counts = Object.entries((report.total.dispositions ?? {}) as Record<string, number>);
  return <RankingCard title={title} rows={counts.map(([code, value]) => ({ label: labelOf(codes?.find((one) => one.code === code), code), value }))} />;
}

interface ChartsProps {
  subject: Subject;
  report: Report;
  timeline?: Timeline;
  step: Interval;
  filter: Query;
  catalog?: Catalog;
  /** The column of a response time. */
  column(name: string): string;
}

export function Charts({ subject, report, timeline, step, filter, catalog, column }: ChartsProps): VNode {
  function overTime(title: string, unit: Unit, series: (timeline: Timeline) => Series[]): VNode | null {
    if (!timeline) return null;
    const { times, end } = timeline;
    const href = (at: number): string | undefined => conversationsHref(searchForTotal(subject, "contacts", { ...filter, ...between(times[at] ?? 0, times[at + 1] ?? end) }));
    const pick = href(0) ? (at: number) => navigate(href(at) ?? "") : undefined;
    const heading = ["day", "week", "month"].includes(step) ? date : dateTime;
    return <Card title={title}><Chart label={title} x={times} series={series(timeline)} unit={unit} text={WRITE[unit]} heading={heading} onPick={pick} /></Card>;
  }
  function ranking(title: string, key: string, name: string): VNode {
    const totals = totalsBy(report.rows, (row) => textIn(row, key)?.concat(" ", textIn(row, "removed") ?? ""), name);
    return <RankingCard title={title} rows={totals.map(({ row, value }) => ({ label: rowName(subject, row, catalog), value }))} />;
  }
  /** Medians cannot be combined, so the busiest queues each get a line. */
  function medians(name: string): VNode | null {
    const measured = report.rows.filter((row) => numberIn(row, column(name)) !== null);
    const queues = totalsBy(measured, (row) => textIn(row, "queue"), "contacts").slice(0, PALETTE.length).map(({ row }) => textIn(row, "queue"));
    return overTime(metricLabel(name), "seconds", ({ pick }) =>
      queues.map((queue, at) => ({ label: queueName(catalog, queue), color: paletteColor(at), values: pick(column(name), (row) => row.queue === queue) })));
  }

  if (subject === "tags") return ranking(t("chart-tags"), "tag", "contacts");
  if (subject === "responses") return <div class="columns report-charts">{medians("first_response_p50_s")}{medians("resolution_p50_s")}</div>;
  if (subject === "agents") {
    const states = ["time_handling_s", "time_wrap_up_s", "time_available_s", "time_paused_s", "time_not_responding_s"];
    return (
      <div class="columns report-charts">
        {ranking(t("chart-agents"), "agent", "answered")}
        <RankingCard title={t("chart-states")} text={seconds} rows={states.map((name) => ({ label: metricLabel(name), value: numberIn(report.total, name) ?? 0 }))} />
        <Dispositions report={report} title={t("chart-wrap-ups")} />
      </div>
    );
  }
  function levels(shares: Timeline["shares"]): Series[] {
    const first = { values: shares("answered_within", "offered"), color: "--series-4" } as const;
    if (!hasAi(report)) return [{ ...first, label: metricLabel("service_level"), kind: "area" }];
    const people: Series = { label: metricLabel("human_service_level"), values: shares("human_answered_within", "human_offered"), color: "--series-1", kind: "area" };
    return [...(subject === "channels" ? [] : [people]), { ...first, label: metricLabel("first_service_level") }];
  }
  const all = subject === "stays" ? "stays" : "contacts";
  return (
    <>
      <div class="columns report-charts">
        {overTime(metricLabel(all), "count", ({ sums }) => [
          { label: metricLabel(all), values: sums(all), color: "--series-1", kind: "bars" },
          { label: metricLabel("answered"), values: sums("answered"), color: "--series-4" },
          { label: metricLabel("abandoned"), values: sums("abandoned"), color: "--series-5" },
        ])}
        {overTime(t("chart-quality"), "share", ({ shares }) => [
          ...levels(shares),
          { label: metricLabel("abandonment"), values: shares("abandoned", "offered"), color: "--series-5" },
        ])}
      </div>
      {subject !== "stays" && (
        <div class="columns report-charts">
          {subject === "queues" ? ranking(t("chart-queues"), "queue", "contacts") : ranking(t("chart-channels"), "account", "contacts")}
          <Dispositions report={report} title={t("chart-dispositions")} />
        </div>
      )}
    </>
  );
}
