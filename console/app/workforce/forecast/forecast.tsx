// The Forecast step: one version as charts and tables, with its overrides and its past errors.

import { ArrowRight, Download, Ellipsis, Pencil, Plus, Trash2 } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count, percent, seconds } from "../../lib/format";
import { submitted, useAction, useLoad } from "../../lib/hooks";
import { language } from "../../lib/language";
import { navigate } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { binder, CheckField, NumberField, SelectField, TextField } from "../../settings/form";
import { Button, IconButton } from "../../ui/button";
import { paletteColor, type Series } from "../../ui/chart";
import { Badge, Loading, Notice } from "../../ui/feedback";
import { Card, Page, Table, Tile, Tiles } from "../../ui/layout";
import { Confirm, Dialog, MenuButton } from "../../ui/overlay";
import { api, path, type Schemas } from "../api";
import { EqualCommand } from "../command";
import { Failure } from "../../ui/failure";
import { IntervalChart } from "../interval-chart";
import { type Job, JobProgress, useJob } from "../job";
import { href } from "../registry";
import { dayLabel, dayTime, hours } from "../time";
import { t } from "./messages";
import { type Override, OverrideDialog, Overrides } from "./overrides";
import { type Chosen, dayRange, lastDay, Lines, type Made, Name, QueuePicker, signedPercent, useZoom, WithVersion } from "./parts";

type Forecast = Schemas["WorkforceForecast"];
type Wanted = Partial<Schemas["WorkforceForecastRequest"]>;

export function NewDialog({ data, onClose, onMake }: { data?: string; onClose(): void; onMake(wanted: Wanted): void }): VNode {
  const list = useLoad(() => api.get<Schemas["WorkforceDataList"]>("data"), []);
  const files = list.data?.files.filter((file) => file.is_readable) ?? [];
  const [wanted, set] = useState<Wanted>({ data });
  const [leftOut, setLeftOut] = useState<string[]>([]);
  const id = wanted.data ?? files[0]?.id;
  const file = useLoad(() => (id ? api.get<Schemas["WorkforceData"]>(path`data/${id}`) : undefined), [id]);
  const queues = file.data?.found.queues.map((queue) => queue.name) ?? [];
  const [chosen, bind] = [queues.filter((queue) => !leftOut.includes(queue)), binder(wanted, set)];
  return (
    <Dialog title={t("new-forecast")} onClose={onClose}>
      <form class="stack" onSubmit={submitted(() => { onClose(); onMake({ ...wanted, data: id, queues: chosen }); })}>
        {list.data && files.length === 0 && <Notice><a href={href("data")}>{t("start-with-data")}</a></Notice>}
        <SelectField label={t("history-file")} options={files.map((one) => [one.id, `${visibleName(one.name)} · ${dayTime(one.created_ms, one.zone)}`])} {...bind("data")} value={id} />
        <TextField type="date" label={t("first-day")} hint={t("first-day-hint")} {...bind("first")} />
        <NumberField label={t("days")} hint={t("days-hint")} min={1} max={92} {...bind("days")} />
        {queues.length > 1 && (
          <fieldset class="forecast-queues">
            <legend>{t("queues")}</legend>
            {queues.map((queue) => (
              <CheckField key={queue} label={visibleName(queue)} value={chosen.includes(queue)}
                set={(isOn) => setLeftOut(isOn ? leftOut.filter((other) => other !== queue) : [...leftOut, queue])} />
            ))}
          </fieldset>
        )}
        <TextField label={t("forecast-name")} {...bind("name")} />
        <Failure error={list.error ?? file.error} />
        <div class="row actions">
          <Button onClick={onClose}>{t("cancel")}</Button>
          <Button id="make-forecast" type="submit" kind="primary" disabled={chosen.length === 0}>{t("make-forecast")}</Button>
        </div>
      </form>
    </Dialog>
  );
}

function Charts({ forecast: { chart, summary, total } }: { forecast: Forecast }): VNode {
  const { picker, cut } = useZoom(chart.starts_ms, summary.zone);
  const band = chart.low.length > 0 ? { low: cut(chart.low), high: cut(chart.high) } : undefined;
  const series: Series[] = [{ label: t("forecast"), values: cut(chart.offered), color: paletteColor(0), kind: band ? "line" : "area", band }];
  if (summary.overrides > 0) series.push({ label: t("before-overrides"), values: cut(chart.base), color: paletteColor(1), kind: "line", dashed: true });
  const axis = { zone: summary.zone, x: cut(chart.starts_ms) };
  return (
    <>
      <Card title={t("contacts-by-interval")} lead={t(band ? "band-shown" : "band-hidden")} actions={picker}>
        <IntervalChart tall label={t("contacts-by-interval")} unit="count" {...axis} series={series} />
      </Card>
      {typeof total.aht_s === "number" && (
        <Card title={t("aht-by-interval")}>
          <IntervalChart label={t("aht-by-interval")} unit="seconds" {...axis} series={[{ label: t("aht"), values: cut(chart.aht_s), color: paletteColor(2), kind: "line" }]} />
        </Card>
      )}
    </>
  );
}

function Tables({ forecast, onOverride }: { forecast: Forecast; onOverride(day: string): void }): VNode {
  return (
    <div class="columns">
      <Card title={t("by-day")}>
        <Table id="forecast-days" caption={t("by-day")} rows={forecast.days} columns={[
          { label: t("day"), cell: ({ day, event }) => <>{dayLabel(day)} {event && <Badge tone="accent"><Name text={event} /></Badge>}</> },
          { label: t("contacts"), number: true, cell: ({ sum }) => <>{sum.base !== sum.offered && <s class="hint">{count(sum.base)}</s>} {count(sum.offered)}</> },
          { label: t("aht"), number: true, cell: ({ sum }) => seconds(sum.aht_s) },
          { label: t("change"), number: true, cell: ({ day }) => <IconButton small icon={Pencil} label={t("override-day", { day: dayLabel(day) })} onClick={() => onOverride(day)} /> },
        ]} />
      </Card>
      <Card title={t("by-queue")} lead={t("backtest-lead")}>
        <Table id="forecast-queues" caption={t("by-queue")} rows={forecast.queues} columns={[
          { label: t("queue"), cell: ({ name }) => <Name text={name} /> },
          { label: t("contacts"), number: true, cell: ({ sum }) => count(sum.offered) },
          { label: t("wape"), number: true, cell: ({ backtest }) => percent(backtest?.wape) },
          { label: t("wape-floor"), number: true, cell: ({ backtest }) => percent(backtest?.wape_floor) },
          { label: t("four-week-mean"), number: true, cell: ({ backtest }) => percent(backtest?.four_week_mean_wape) },
          { label: t("bias"), number: true, cell: ({ backtest }) => signedPercent(backtest?.bias) },
        ]} />
        <p class="hint">{t(forecast.queues.every(({ backtest }) => backtest) ? "errors-explained" : "backtest-missing")}</p>
      </Card>
    </div>
  );
}

function Shown({ version, picker, reload }: Chosen): VNode {
  const [queue, setQueue] = useState("");
  const [dialog, setDialog] = useState<"new" | "delete" | Override | null>(null);
  const { data: forecast, error } = useLoad(() => api.get<Forecast>(path`forecasts/${version.id}`, { queue: queue || undefined }), [queue, language.value]);
  const [job, saving] = [useJob<Made>("forecast", (made) => navigate(href("forecast", [made.id]))), useAction()];
  const [close, last] = [() => setDialog(null), lastDay(version)];
  const override = (first: string, until = first): void => setDialog({ first, last: until, queue: queue || undefined });
  const save = (part: string, name: string) => () => saving.run(() => api.download(path`forecasts/${version.id}/${part}`, name));
  async function remove(): Promise<void> {
    await api.delete(path`forecasts/${version.id}`);
    navigate(href("forecast"), "replace");
    await reload();
  }
  const lacking = forecast?.queues.filter((one) => one.lacks_aht).map((one) => one.name) ?? [];
  const actions = (
    <>
      <Button id="new-forecast" icon={Plus} disabled={job.isRunning} onClick={() => setDialog("new")}>{t("new-forecast")}</Button>
      <MenuButton id="forecast-more" icon={Ellipsis} aria-label={t("more")} placement="bottom-end" items={[
        { id: "forecast-workbook", label: t("download-workbook"), icon: Download, run: save("workbook", "forecast.xlsx") },
        { id: "forecast-csv", label: t("download-csv"), icon: Download, run: save("file", "forecast.csv") },
        { id: "delete-version", label: t("delete-version"), icon: Trash2, danger: true, run: () => setDialog("delete") },
      ]} />
      <Button id="next" kind="primary" icon={ArrowRight} onClick={() => navigate(href("staffing", [version.id]))}>{t("next-staffing")}</Button>
    </>
  );
  return (
    <Page title={t("forecast")} lead={t("forecast-lead")} actions={actions}>
      <div class="row">
        {picker}
        <QueuePicker queues={version.queues} value={queue} set={setQueue} />
        <span class="hint">{[dayRange(version.first, last), version.zone, visibleName(version.created_by), dayTime(version.created_ms, version.zone)].filter(Boolean).join(" · ")}</span>
      </div>
      <JobProgress job={job} label={t("forecasting")} />
      <Failure error={error ?? saving.error} />
      {!forecast && !error && <Loading />}
      {forecast && (
        <>
          {lacking.length > 0 && (
            <Notice id="lacks-aht">
              {t("lacks-aht", { queues: visibleName(lacking.join(", ")) })}{" "}
              <Button small onClick={() => setDialog({ first: version.first, last, queue: lacking.length < version.queues.length ? lacking[0] : undefined })}>{t("enter-aht")}</Button>
            </Notice>
          )}
          {forecast.notes.length > 0 && <Notice><Lines id="forecast-notes" lines={forecast.notes} /></Notice>}
          <Tiles id="forecast-totals">
            <Tile name="offered" label={t("contacts")} value={count(forecast.total.offered)}>
              {version.overrides > 0 && `${t("before-overrides")}: ${count(forecast.total.base)}`}
            </Tile>
            <Tile name="aht" label={t("aht")} value={seconds(forecast.total.aht_s)} />
            <Tile name="workload" label={t("workload")} value={hours(forecast.total.workload_hours && Math.round(forecast.total.workload_hours))} />
          </Tiles>
          <Charts forecast={forecast} />
          <Overrides forecast={forecast} onAdd={() => override(forecast.days.find(({ sum }) => sum.offered > 0)?.day ?? version.first)} />
          <Tables forecast={forecast} onOverride={override} />
          {version.overrides > 0 && <p class="hint">{t("command-before-overrides")}</p>}
          <EqualCommand command={forecast.command} />
          {dialog && typeof dialog === "object" && <OverrideDialog forecast={forecast} draft={dialog} onClose={close} />}
        </>
      )}
      {dialog === "new" && <NewDialog onClose={close} onMake={(wanted) => job.start(() => api.post<Job>("forecasts", wanted))} />}
      {dialog === "delete" && <Confirm title={t("delete-version")} action={t("delete")} onClose={close} onConfirm={remove}><p>{t("delete-version-effect")}</p></Confirm>}
    </Page>
  );
}

export const ForecastPage = ({ parts }: { parts: string[] }): VNode => (
  <WithVersion page="forecast" id={parts[0]}>{(chosen) => <Shown key={chosen.version.id} {...chosen} />}</WithVersion>
);
