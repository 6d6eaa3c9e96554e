// The Data step: add a history, and check how it was understood.

import { ArrowRight, Database, FileUp, Trash2 } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { count, seconds, zone as browserZone } from "../../lib/format";
import { submitted, useLoad } from "../../lib/hooks";
import { language } from "../../lib/language";
import { navigate } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { NumberField, SelectField } from "../../settings/form";
import { Button, IconButton } from "../../ui/button";
import { PALETTE, paletteColor } from "../../ui/chart";
import { Loading, Notice } from "../../ui/feedback";
import { Card, Page, Table } from "../../ui/layout";
import { Confirm, Dialog } from "../../ui/overlay";
import { api, isLocal, path, type Schemas } from "../api";
import { EqualCommand } from "../command";
import { Failure } from "../../ui/failure";
import { IntervalChart } from "../interval-chart";
import { type Job, JobProgress, useJob } from "../job";
import { href } from "../registry";
import { dayLabel, dayTime } from "../time";
import { NewDialog } from "./forecast";
import { t } from "./messages";
import { Lines, type Made, Name } from "./parts";
import { Columns, MoreOptions, Problems, zoneOptions } from "./reading";
import type { Reading } from "./roles";

type History = Schemas["WorkforceHistoryRequest"];

/** Larger text is compressed before it is sent; the reader takes gzip. */
const PLAIN_BYTES_MAX = 2 << 20;

async function upload(file: File, zone: string): Promise<Job> {
  if (file.size <= PLAIN_BYTES_MAX || !/\.(csv|tsv|txt|log)$/i.test(file.name)) return api.upload<Job>("data", file, { name: file.name, zone });
  const packed = await new Response(file.stream().pipeThrough(new CompressionStream("gzip"))).blob();
  return api.upload<Job>("data", packed, { name: `${file.name}.gz`, zone });
}

/** A file may be dropped anywhere on the page. */
function Drop({ compact, busy, onFile, onHistory }: { compact: boolean; busy: boolean; onFile(file: File): void; onHistory(): void }): VNode {
  const [input, newest, [isOver, setOver]] = [useRef<HTMLInputElement>(null), useRef(onFile), useState(false)];
  newest.current = onFile;
  useEffect(() => {
    const listening = new AbortController();
    function follow(event: DragEvent): void {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setOver(event.type === "dragover");
      const file = event.type === "drop" && event.dataTransfer.files[0];
      if (file) newest.current(file);
    }
    for (const type of ["dragover", "dragleave", "drop"] as const) addEventListener(type, follow, { signal: listening.signal });
    return () => listening.abort();
  }, []);
  function chosen(field: HTMLInputElement): void {
    if (field.files?.[0]) onFile(field.files[0]);
    field.value = "";
  }
  return (
    <section class={`card forecast-drop ${compact ? "compact" : ""} ${isOver ? "over" : ""}`}>
      <FileUp size={compact ? 20 : 36} aria-hidden />
      <div><strong>{t(compact ? "drop-another" : "drop")}</strong>{!compact && <p class="hint">{t("drop-hint")}</p>}</div>
      <div class="row">
        {!isLocal && <Button id="data-history" kind={compact ? "plain" : "primary"} icon={Database} disabled={busy} onClick={onHistory}>{t("use-history")}</Button>}
        <Button kind={isLocal && !compact ? "primary" : "plain"} disabled={busy} onClick={() => input.current?.click()}>{t("choose-file")}</Button>
      </div>
      <input id="data-file" type="file" hidden ref={input} onChange={(event) => chosen(event.currentTarget)} />
    </section>
  );
}

function HistoryDialog({ zone, onClose, onTake }: { zone: string; onClose(): void; onTake(wanted: History): void }): VNode {
  const [wanted, set] = useState<History>({ zone, weeks: 12, interval_min: 30 });
  return (
    <Dialog title={t("use-history")} onClose={onClose}>
      <form class="stack" onSubmit={submitted(() => { onClose(); onTake(wanted); })}>
        <p class="hint">{t("history-hint")}</p>
        <NumberField label={t("weeks")} min={2} max={53} required value={wanted.weeks} set={(weeks) => set({ ...wanted, weeks })} />
        <SelectField label={t("interval")} options={[15, 30, 60].map((n) => [String(n), t("in-minutes", { n })])} value={String(wanted.interval_min)}
          set={(minutes) => set({ ...wanted, interval_min: Number(minutes) })} />
        <SelectField id="history-zone" label={t("zone")} options={zoneOptions()} value={wanted.zone} set={(name) => set({ ...wanted, zone: name ?? zone })} />
        <div class="row actions">
          <Button onClick={onClose}>{t("cancel")}</Button>
          <Button id="take-history" type="submit" kind="primary">{t("take-history")}</Button>
        </div>
      </form>
    </Dialog>
  );
}

function Contents({ file: { found, notes } }: { file: Schemas["WorkforceData"] }): VNode {
  const largest = found.queues.toSorted((a, b) => b.offered - a.offered).slice(0, PALETTE.length);
  return (
    <Card title={t("daily-contacts")} lead={t("from-until", { first: found.first ?? "", last: found.last ?? "" })}>
      <IntervalChart label={t("daily-contacts")} zone="UTC" unit="count" x={found.days.map((day) => Date.parse(day))}
        heading={(ms) => dayLabel(new Date(ms).toISOString().slice(0, 10))}
        series={largest.map((queue, at) => ({ label: visibleName(queue.name), values: queue.daily, color: paletteColor(at), kind: "line" }))} />
      <Table id="data-queues" caption={t("queues")} rows={found.queues} columns={[
        { label: t("queue"), cell: (queue) => <Name text={queue.name} /> },
        { label: t("interval"), number: true, cell: (queue) => t("in-minutes", { n: queue.interval_s / 60 }) },
        { label: t("days-with-data"), number: true, cell: (queue) => count(queue.days) },
        { label: t("contacts"), number: true, cell: (queue) => count(queue.offered) },
        { label: t("aht"), number: true, cell: (queue) => seconds(queue.aht_s) },
      ]} />
      <Notice tone={notes.length > 1 ? "warn" : "plain"}><Lines id="data-notes" lines={notes} /></Notice>
    </Card>
  );
}

export function DataPage({ parts }: { parts: string[] }): VNode {
  const about = useLoad(() => api.get<Schemas["WorkforceAbout"]>("about"), []);
  const list = useLoad(() => api.get<Schemas["WorkforceDataList"]>("data"), []);
  const id = parts[0] ?? list.data?.files[0]?.id;
  const shown = useLoad(() => (id ? api.get<Schemas["WorkforceData"]>(path`data/${id}`) : undefined), [id, language.value]);
  const [dialog, setDialog] = useState<"history" | "delete" | "forecast" | null>(null);
  const reading = useJob<Made>("data", async (made) => {
    await Promise.all([list.reload(), made.id === id && shown.reload()]);
    navigate(href("data", [made.id]), "replace");
  });
  const forecasting = useJob<Made>("forecast", (made) => navigate(href("forecast", [made.id])));
  const [file, busy] = [shown.data, reading.isRunning || forecasting.isRunning];
  const zone = file?.reading.zone ?? about.data?.zone ?? browserZone;
  const apply = ({ values, chat, ...wanted }: Reading): Promise<void> =>
    reading.start(() => api.put<Job>(path`data/${id}`, { revision: file?.revision, reading: wanted, values, chat }));
  async function remove(): Promise<void> {
    await api.delete(path`data/${id}`);
    await list.reload();
    navigate(href("data"), "replace");
  }
  const actions = !!list.data?.files.length && (
    <>
      <select id="data-files" class="forecast-pick" aria-label={t("history-file")} value={id} onChange={(event) => navigate(href("data", [event.currentTarget.value]))}>
        {list.data.files.map((one) => <option key={one.id} value={one.id}>{`${visibleName(one.name)} · ${dayTime(one.created_ms, one.zone)}`}</option>)}
      </select>
      <IconButton icon={Trash2} label={t("delete-file")} disabled={!file || busy} onClick={() => setDialog("delete")} />
      {file?.summary.is_readable && !file.found.is_call_log && !file.summary.is_from_node && (
        <Button id="use-as-forecast" title={t("use-as-forecast-hint")} disabled={busy}
          onClick={() => forecasting.start(() => api.post<Job>("forecasts", { data: id, is_own: true }))}>{t("use-as-forecast")}</Button>
      )}
      <Button id="next" kind="primary" icon={ArrowRight} disabled={!file?.summary.is_readable || busy}
        onClick={() => forecasting.start(() => api.post<Job>("forecasts", { data: id }))}>{t("next-forecast")}</Button>
    </>
  );
  return (
    <Page title={t("data")} lead={t("data-lead")} actions={actions}>
      <Failure error={list.error ?? shown.error} />
      {list.data && (about.data || !!about.error) && (
        <Drop compact={!!id} busy={busy} onHistory={() => setDialog("history")} onFile={(dropped) => reading.start(() => upload(dropped, zone))} />
      )}
      <JobProgress job={reading} label={t("reading")} />
      <JobProgress job={forecasting} label={t("forecasting")} />
      {!!forecasting.error && <div class="row"><Button onClick={() => setDialog("forecast")}>{t("choose-days")}</Button></div>}
      {(id ? !file && !shown.error : !list.data && !list.error) && <Loading />}
      {file && (
        <>
          <Problems file={file} busy={busy} apply={apply} />
          {file.summary.is_readable && <Contents file={file} />}
          {!file.summary.is_from_node && <Columns file={file} busy={busy} apply={apply} />}
          {!file.summary.is_from_node && <MoreOptions file={file} busy={busy} apply={apply} />}
          <EqualCommand command={file.command} />
        </>
      )}
      {dialog === "history" && <HistoryDialog zone={zone} onClose={() => setDialog(null)} onTake={(wanted) => reading.start(() => api.post<Job>("data/history", wanted))} />}
      {dialog === "forecast" && <NewDialog data={id} onClose={() => setDialog(null)} onMake={(wanted) => forecasting.start(() => api.post<Job>("forecasts", wanted))} />}
      {dialog === "delete" && (
        <Confirm title={t("delete-file")} action={t("delete")} onClose={() => setDialog(null)} onConfirm={remove}><p>{t("delete-file-effect")}</p></Confirm>
      )}
    </Page>
  );
}
