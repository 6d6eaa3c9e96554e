// A report's rows, with links to their conversations.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { date, dateTime } from "../lib/dates";
import { visibleName } from "../lib/text";
import { type Column, Pager, Table } from "../ui/layout";
import { agentName, type Catalog, channelName, queueName } from "../ui/names";
import { conversationsHref, type Search, searchFor, searchForTotal } from "./links";
import { metricLabel, t } from "./messages";
import { type Metric, type Subject, WRITE } from "./metrics";
import type { Query } from "./requests";
import { type Interval, numberIn, type Report, type Row, textIn } from "./timeline";

const ROWS = 100;
const HEADINGS = { queues: "queue", responses: "queue", stays: "queue", agents: "agent", channels: "channel", tags: "tag" };

export function rowName(subject: Subject, row: Row, catalog?: Catalog): string {
  if (subject === "channels") return visibleName(row.channel) || channelName(catalog, textIn(row, "account") ?? "");
  if (subject === "tags") return visibleName(row.tag) || t("no-tag");
  if (subject !== "agents") return row.queue ? queueName(catalog, textIn(row, "queue")) : t("no-queue");
  const name = agentName(textIn(row, "name"), textIn(row, "agent") ?? "");
  return row.removed ? t("removed-agent", { name }) : name;
}

/** One page of a long list, and its pager. */
export function usePage<One>(all: One[]): [One[], VNode] {
  const [wanted, turn] = useState(0);
  const of = all.length;
  const offset = wanted < of ? wanted : 0;
  return [
    all.slice(offset, offset + ROWS),
    <Pager previous={offset > 0 && (() => turn(offset - ROWS))} next={offset + ROWS < of && (() => turn(offset + ROWS))}>
      {t("rows-of", { from: offset + 1, to: Math.min(offset + ROWS, of), of })}
    </Pager>,
  ];
}

export const linked = (text: string, href?: string): VNode => (href ? <a href={href}><bdi>{text}</bdi></a> : <bdi>{text}</bdi>);

interface ReportTableProps {
  subject: Subject;
  metrics: Metric[];
  report: Report;
  filter: Query;
  interval?: Interval;
  /** The column whose largest values come first. */
  order?: string;
  catalog?: Catalog;
}

export function ReportTable({ subject, metrics, report, filter, interval, order, catalog }: ReportTableProps): VNode {
  const [rows, pager] = usePage(order ? report.rows.toSorted((a, b) => (numberIn(b, order) ?? -1) - (numberIn(a, order) ?? -1)) : report.rows);
  const search = (row: Row, column?: string) => searchFor(subject, row, filter, interval, report, column);
  const when = ["day", "week", "month"].includes(interval ?? "") ? date : dateTime;
  const keys: Column<Row>[] = [
    ...(interval ? [{ label: t("time"), cell: (row: Row) => <time>{when(Date.parse(textIn(row, "start") ?? report.from))}</time> }] : []),
    { label: t(HEADINGS[subject]), cell: (row) => linked(rowName(subject, row, catalog), conversationsHref(search(row))) },
  ];
  function cell({ name, unit }: Metric, row: Row, found?: Search): VNode {
    const value = numberIn(row, name);
    return linked(WRITE[unit](value), value ? conversationsHref(found) : undefined);
  }
  const columns = metrics.map((metric): Column<Row> => ({ label: metricLabel(metric.name), number: true, cell: (row) => cell(metric, row, search(row, metric.name)) }));
  const footer = (
    <tfoot>
      <tr>
        <th scope="row" colspan={keys.length}>{t("total")}</th>
        {metrics.map((one) => <td class="number" data-total={one.name}>{cell(one, report.total, searchForTotal(subject, one.name, filter))}</td>)}
      </tr>
    </tfoot>
  );
  return <><Table id="report" caption={t(`by-${subject}`)} columns={[...keys, ...columns]} rows={rows} footer={footer} empty={t("no-rows")} />{pager}</>;
}
