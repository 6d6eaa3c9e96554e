// Adherence over a day or a range of days: totals, people, a day's timeline and its exceptions.

import { Download } from "lucide-preact";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { now } from "../../api/session";
import { count, percent } from "../../lib/format";
import { useAction, useLoad } from "../../lib/hooks";
import { navigate } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Badge, Loading, Notice } from "../../ui/feedback";
import { Card, type Column, Field, Table, Tile, Tiles } from "../../ui/layout";
import { Segments } from "../../ui/segments";
import { api, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { addDays, dayLabel, times, today } from "../time";
import { type Bar, Legend, Timeline } from "../timeline";
import { NothingPublished } from "./live";
import { length, t } from "./messages";
import { ShrinkageCard } from "./shrinkage";

type Report = Schemas["WorkforceAdherenceReport"];
type Person = Schemas["WorkforceAdherencePerson"];
type Figures = Schemas["WorkforceAdherenceFigures"];
type Link = (days: { from: string; to: string }) => string;

const PLANNED: Record<string, Bar["kind"]> = { queue: "work", break: "break", meal: "meal" };
/** Days before today on which each range starts and ends. */
const RANGES = { today: [0, 0], yesterday: [1, 1], week: [7, 1], month: [28, 1] };

const nameOf = (one: Person): VNode => <><bdi>{visibleName(one.name)}</bdi> {one.is_removed && <Badge>{t("removed")}</Badge>}</>;

const figureColumns = (): Column<{ figures: Figures }>[] => [
  { label: t("adherence-rate"), number: true, cell: ({ figures }) => percent(figures.adherence) },
  { label: t("conformance"), number: true, cell: ({ figures }) => percent(figures.conformance) },
  { label: t("scheduled-time"), number: true, cell: ({ figures }) => length(figures.scheduled_ms) },
  { label: t("exception-time"), number: true, cell: ({ figures }) => length(figures.exception_ms) },
  { label: t("unscheduled-time"), number: true, cell: ({ figures }) => length(figures.unscheduled_ms) },
  ...(["late", "absent", "left_early"] as const).map((name) => ({
    label: t(`deviation-${name}`), number: true, cell: ({ figures }: { figures: Figures }) => count(figures[name]),
  })),
];

export function OneDay({ report }: { report: Report }): VNode {
  const { zone, people } = report;
  const rows = people.map((one) => ({
    key: one.id,
    label: nameOf(one),
    end: percent(one.figures.adherence),
    bars: one.planned.map((part): Bar => ({ startMs: part.start_ms, endMs: part.end_ms, kind: PLANNED[part.planned] ?? "other", title: t(`planned-${part.planned}`) })),
    below: one.actual.map((part): Bar => ({
      startMs: part.start_ms, endMs: part.end_ms, kind: part.is_exception ? "bad" : part.actual === "on_queue" ? "good" : "off", title: t(`actual-${part.actual}`),
    })),
  }));
  const bars = rows.flatMap((row) => [...row.bars, ...row.below]);
  const fromMs = Math.max(report.start_ms, bars.reduce((first, bar) => Math.min(first, bar.startMs), report.end_ms));
  const toMs = Math.min(report.end_ms, bars.reduce((last, bar) => Math.max(last, bar.endMs), report.start_ms));
  const exceptions = people.flatMap((person) => person.exceptions.map((one) => ({ ...one, person }))).sort((a, b) => a.start_ms - b.start_ms);
  const columns: Column<(typeof exceptions)[number]>[] = [
    { label: t("time"), cell: (one) => times(one.start_ms, one.end_ms, zone) },
    { label: t("person"), cell: (one) => nameOf(one.person) },
    { label: t("exception"), cell: (one) => t(`deviation-${one.deviation}`) },
    { label: t("for"), number: true, cell: (one) => length(one.length_ms) },
  ];
  const kinds: [Bar["kind"], string][] = [
    ["work", t("planned-queue")], ["break", t("planned-break")], ["meal", t("planned-meal")], ["other", t("planned-other")],
    ["good", t("actual-on_queue")], ["off", t("off-queue")], ["bad", t("exception")],
  ];
  return (
    <>
      <Card title={t("timeline")} lead={t("timeline-lead", { zone })}>
        <Timeline id="adherence-timeline" {...{ zone, fromMs, toMs, rows }} nowMs={now()} />
        <Legend kinds={kinds} />
      </Card>
      <Card title={t("exceptions")}>
        <Table id="adherence-exceptions" caption={t("exceptions")} columns={columns} rows={exceptions} empty={t("no-exceptions")}
          attributes={(one) => ({ "data-person": one.person.id, "data-deviation": one.deviation })} />
      </Card>
    </>
  );
}

export function Totals({ total }: { total: Figures }): VNode {
  return (
    <>
      {total.unknown_ms >= 60_000 && <Notice id="adherence-unknown">{t("unknown", { time: length(total.unknown_ms) })}</Notice>}
      <Tiles id="adherence-total">
        <Tile name="adherence" label={t("adherence-rate")} value={percent(total.adherence)}>{t("adherence-means")}</Tile>
        <Tile name="conformance" label={t("conformance")} value={percent(total.conformance)}>{t("conformance-means")}</Tile>
        <Tile name="late" label={t("late-starts")} value={count(total.late)} />
        <Tile name="absent" label={t("missed-shifts")} value={count(total.absent)} />
      </Tiles>
    </>
  );
}

function Results({ report, link }: { report: Report; link: Link }): VNode {
  if (!report.people.length) return <NothingPublished title={t("none-then")} />;
  const days: Column<Report["days"][number]>[] = [{ label: t("day"), cell: ({ day }) => <a href={link({ from: day, to: day })}>{dayLabel(day)}</a> }, ...figureColumns()];
  const people: Column<Person>[] = [{ label: t("person"), cell: nameOf }, ...figureColumns()];
  return (
    <>
      <Totals total={report.total} />
      {report.from === report.to
        ? <OneDay report={report} />
        : <Card title={t("days")} lead={t("in-zone", { zone: report.zone })}><Table id="adherence-days" caption={t("days")} columns={days} rows={report.days} /></Card>}
      <Card title={t("people")}>
        <Table id="adherence-people" caption={t("people")} columns={people} rows={report.people} attributes={(one) => ({ key: one.id, "data-person": one.id })} />
      </Card>
      {report.shrinkage && <ShrinkageCard measured={report.shrinkage} basisMs={report.total.scheduled_ms} />}
    </>
  );
}

export function AdherenceReport({ from, to, tolerance, link }: { from?: string; to?: string; tolerance: number; link: Link }): VNode {
  const query = { from, to, tolerance_min: tolerance };
  const { data, error } = useLoad(() => api.get<Report>("adherence", query), [from, to, tolerance]);
  const zone = useRef<string | undefined>(undefined);
  zone.current = data?.zone ?? zone.current;
  const saving = useAction();
  const [first, last] = [from ?? data?.from ?? "", to ?? from ?? data?.to ?? ""];
  const base = zone.current && today(zone.current);
  const ranges = base ? Object.entries(RANGES).map(([name, [start, end]]) => ({ name, from: addDays(base, -start), to: addDays(base, -end) })) : [];
  // A date field reports every keystroke of a year, so only whole years count.
  const choose = (days: { from: string; to: string }): unknown => days.from >= "1970" && days.to >= "1970" && navigate(link(days), "replace");
  return (
    <>
      <div class="row adherence-filters">
        <Field label={t("first-day")}>
          <input id="adherence-from" type="date" value={first} onChange={({ currentTarget: { value } }) => choose({ from: value, to: first === last || value > last ? value : last })} />
        </Field>
        <Field label={t("last-day")}>
          <input id="adherence-to" type="date" value={last} min={first} onChange={({ currentTarget: { value } }) => choose({ from: first, to: value })} />
        </Field>
        {base && <Segments label={t("days")} value={ranges.find((one) => one.from === first && one.to === last)} onChoose={({ from, to }) => choose({ from, to })}
          options={ranges.map((one) => ({ value: one, label: t(`range-${one.name}`), attributes: { "data-range": one.name } }))} />}
        <span class="grow" />
        <Button id="adherence-export" icon={Download} disabled={saving.busy || !data?.people.length}
          onClick={() => saving.run(() => api.download("adherence/workbook", `adherence-${first}-${last}.xlsx`, query))}>{t("export")}</Button>
      </div>
      <Failure error={error ?? saving.error} />
      {data ? <Results report={data} link={link} /> : !error && <Loading />}
    </>
  );
}
