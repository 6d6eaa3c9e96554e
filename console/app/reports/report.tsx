// One report over a period: headlines, charts and the table.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { may, now } from "../api/session";
import { date, dateTime, hourMinute } from "../lib/dates";
import { zone } from "../lib/format";
import { useFields, useLoad } from "../lib/hooks";
import { Loading, Notice, Problem } from "../ui/feedback";
import { Card, Field } from "../ui/layout";
import type { Catalog } from "../ui/names";
import { Charts } from "./charts";
import { Export } from "./export";
import { Headlines } from "./headlines";
import { conversationsHref, searchForTotal } from "./links";
import { metricLabel, t } from "./messages";
import { inOpeningHours, type Metric, metricsWithAi, outboundColumns, type Subject, SUBJECTS } from "./metrics";
import { hasAi } from "./people";
import { daysOf, type Period, periodBefore } from "./period";
import { type Query, readReport, readTimeline } from "./requests";
import { ReportTable } from "./table";
import type { Interval, Report } from "./timeline";

const NOTES = { queues: "report-note", channels: "report-note", agents: "report-agents-note", responses: "responses-note", stays: "stays-note", tags: "tags-note" };

function comparedText({ from, to }: Report): string {
  const [end, day] = [Date.parse(to), date(Date.parse(from))];
  if (day === date(end - 1)) return t(hourMinute(end) === "00:00" ? "compared-with-day" : "compared-with-day-until", { day, time: hourMinute(end) });
  return t("compared-with", { from: day, to: hourMinute(end) === "00:00" ? date(end - 1) : dateTime(end) });
}

interface ReportProps {
  subject: Subject;
  filter: Query & Period;
  interval?: Interval;
  catalog?: Catalog;
  /** Changes when the numbers are to be read again. */
  turn: number;
}

export function PeriodReport({ subject, filter, interval, catalog, turn }: ReportProps): VNode {
  const [isOpenOnly, setOpenOnly] = useState(false);
  const [{ order }, bind] = useFields({ order: "" });
  const days = daysOf(filter);
  const step = interval ?? (days > 366 ? "month" : days > 2 ? "day" : "1h");
  const hasTimes = subject === "responses" || subject === "tags";
  // Response times come with both measures.
  const query = { ...filter, opening_hours: isOpenOnly && !hasTimes ? "true" : undefined };
  const key = JSON.stringify([query, turn]);
  const { data: report, error } = useLoad(() => readReport(subject, { ...query, interval }), [key, interval]);
  const before = useLoad(() => {
    const period = periodBefore(filter, now());
    return period && readReport(subject, { ...query, ...period });
  }, [key]);
  const timed = useLoad(() => (subject === "agents" || subject === "tags" ? undefined : readTimeline(subject, query, step)), [key, step]);
  if (!report || !catalog) return error ? <Problem error={error} /> : <Loading />;

  const column = (name: string): string => (isOpenOnly ? inOpeningHours(name) : name);
  const renamed = (metrics: Metric[]): Metric[] => metrics.map((metric) => ({ ...metric, name: column(metric.name) }));
  const { headlines, columns: usual } = hasAi(report) ? metricsWithAi(subject) : SUBJECTS[subject];
  const columns = usual.flatMap((metric) => (metric.name === "aht_s" ? [metric, ...outboundColumns(report.total)] : [metric]));
  const actions = (
    <>
      <select class="report-order" aria-label={t("order")} {...bind("order")}>
        <option value="">{t("order-default")}</option>
        {columns.map(({ name }) => <option value={name}>{t("order-by", { name: metricLabel(name) })}</option>)}
      </select>
      <Export route={subject} query={{ ...query, interval }} contacts={may("read_floor") ? filter : undefined} />
    </>
  );
  return (
    <>
      {!report.current && <Notice>{t("history-behind")}</Notice>}
      <Problem error={before.error ?? timed.error} />
      <div class="row report-caption">
        <p class="hint grow">{before.data && comparedText(before.data)} {t("time-zone", { zone })}</p>
        {subject !== "agents" && <Field label={t("opening-hours")}><input type="checkbox" name="open" checked={isOpenOnly} onChange={() => setOpenOnly(!isOpenOnly)} /></Field>}
      </div>
      <Headlines metrics={renamed(headlines)} report={report} before={before.data} timeline={hasTimes ? undefined : timed.data}
        hrefOf={(name) => conversationsHref(searchForTotal(subject, name, filter))} />
      {report.rows.length > 0 && <Charts subject={subject} report={report} timeline={timed.data} step={step} filter={filter} catalog={catalog} column={column} />}
      <Card title={t(`by-${subject}`)} actions={actions}>
        <ReportTable key={`${key} ${interval} ${order}`} subject={subject} metrics={renamed(columns)} report={report} filter={filter} interval={interval}
          order={column(order)} catalog={catalog} />
        <p class="hint">{t(NOTES[subject])} {hasAi(report) && t("people-note")}</p>
        {outboundColumns(report.total).length > 0 && <p class="hint">{t("outbound-note")}</p>}
      </Card>
    </>
  );
}
