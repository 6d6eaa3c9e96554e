// The simulator and the Erlang formulas beside the service levels of past weeks.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count, percent, UNKNOWN, zone } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Failure } from "../../ui/failure";
import { Badge } from "../../ui/feedback";
import { Card, type Column, Table, Tile, Tiles } from "../../ui/layout";
import { api, isLocal, path, type Schemas } from "../api";
import { EqualCommand } from "../command";
import { type Job, JobProgress, useJob } from "../job";
import { href } from "../registry";
import { dayLabel, dayTime } from "../time";
import { t } from "./messages";
import { decimal } from "./parts";

type Accuracy = Schemas["WorkforceSimulatorAccuracy"];
type Row = Accuracy["total"];

const LEVELS = [["actual", "actual"], ["simulated", "method-simulated"], ["erlang_c", "method-erlang_c"], ["erlang_a", "method-erlang_a"]] as const;

/** The kept call logs, and the time zone of a node's own history. */
async function loadSources(): Promise<{ zone: string; logs: Schemas["WorkforceDataSummary"][] }> {
  const [about, list] = await Promise.all([api.get<Schemas["WorkforceAbout"]>("about"), api.get<Schemas["WorkforceDataList"]>("data")]);
  const readable = list.files.filter((one) => one.is_readable && !one.is_from_node);
  const files = await Promise.all(readable.map(({ id }) => api.get<Schemas["WorkforceData"]>(path`data/${id}`)));
  return { zone: about.zone ?? zone, logs: files.filter((file) => file.found.is_call_log).map((file) => file.summary) };
}

function Interval({ low, high, actual }: Row): VNode {
  if (typeof low !== "number" || typeof high !== "number") return <>{UNKNOWN}</>;
  return <>{(actual < low || actual > high) && <Badge tone="warn">{t("outside-interval")}</Badge>} {percent(low)} – {percent(high)}</>;
}

function Compared({ found }: { found: Accuracy }): VNode {
  const columns: Column<Row>[] = [
    { label: t("contacts"), number: true, cell: (row) => count(row.offered) },
    ...LEVELS.map(([key, label]) => ({ label: t(label), number: true, cell: (row: Row) => percent(row[key]) })),
  ];
  const week: Column<Row> = { label: t("week-from"), cell: (row) => (row.week ? dayLabel(row.week) : UNKNOWN) };
  const interval: Column<Row> = { label: t("simulated-interval"), number: true, cell: (row) => <Interval {...row} /> };
  return (
    <>
      <p class="hint">{t("levels-within", { seconds: found.within_s })}</p>
      <Tiles id="simulator-totals">
        {LEVELS.map(([key, label]) => <Tile key={key} name={key} label={t(label)} value={percent(found.total[key])} />)}
        <Tile name="coverage" label={t("interval-coverage")} value={percent(found.coverage)}>
          {typeof found.mean_width === "number" && t("interval-width", { points: decimal(found.mean_width * 100) })}
        </Tile>
      </Tiles>
      <h3>{t("by-week")}</h3>
      <Table id="simulator-weeks" caption={t("by-week")} rows={found.weeks} columns={[week, ...columns.toSpliced(3, 0, interval)]} />
      <h3>{t("by-load")}</h3>
      <Table id="simulator-loads" caption={t("by-load")} rows={found.loads} columns={[{ label: t("load"), cell: (row) => decimal(row.contacts_per_agent) }, ...columns]} />
      <EqualCommand id="simulator-command" command={found.command} />
    </>
  );
}

export function Simulator(): VNode {
  const { data, error } = useLoad(loadSources, []);
  const [chosen, choose] = useState<string>();
  const id = chosen ?? (isLocal ? data?.logs[0]?.id : "");
  const job = useJob<Accuracy>(`backtest.${id}`);
  const actions = data && id !== undefined && (
    <>
      <select id="simulator-data" class="forecast-pick" aria-label={t("history-file")} value={id} disabled={job.isRunning} onChange={(event) => choose(event.currentTarget.value)}>
        {!isLocal && <option value="">{t("own-history")}</option>}
        {data.logs.map((one) => <option key={one.id} value={one.id}>{`${visibleName(one.name)} · ${dayTime(one.created_ms, one.zone)}`}</option>)}
      </select>
      <Button id="backtest" disabled={job.isRunning} onClick={() => job.start(() => api.post<Job>("backtest", { data: id || undefined, zone: data.zone }))}>{t("compare-weeks")}</Button>
    </>
  );
  return (
    <Card id="simulator" title={t("simulator")} lead={t("simulator-lead")} actions={actions}>
      <Failure error={error} />
      {data && id === undefined && <a href={href("data")}>{t("add-call-log")}</a>}
      <JobProgress job={job} label={t("simulating")} />
      {job.result && <Compared found={job.result} />}
    </Card>
  );
}
