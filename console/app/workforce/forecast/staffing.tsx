// The Staffing step. Each change of a target is answered at once by formula, and then by the simulation.

import { ArrowRight, Download } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { download } from "../../lib/download";
import { count, percent, seconds } from "../../lib/format";
import { submitted, useAction, useLoad } from "../../lib/hooks";
import { language } from "../../lib/language";
import { navigate } from "../../lib/route";
import { binder, CheckField, NumberField } from "../../settings/form";
import { Button } from "../../ui/button";
import { paletteColor, type Series } from "../../ui/chart";
import { Badge, Loading, Notice, toast } from "../../ui/feedback";
import { Card, Page, Table, Tile, Tiles } from "../../ui/layout";
import { api, path, type Schemas } from "../api";
import { EqualCommand } from "../command";
import { Failure } from "../../ui/failure";
import { IntervalChart } from "../interval-chart";
import { type Job, JobProgress, useJob } from "../job";
import { href } from "../registry";
import { t } from "./messages";
import { type Chosen, dayRange, decimal, lastDay, Lines, QueuePicker, useZoom, WithVersion } from "./parts";
import { QueueTargets, type Targets as Draft } from "./queues";

type Saved = Schemas["WorkforceSavedTargets"];
type Staffing = Schemas["WorkforceStaffing"];

/** The API has the queues' entries beside the targets. */
const bodyOf = ({ queues = [], ...targets }: Draft): { targets: Draft; queues: Draft["queues"] } => ({ targets, queues });
const draftOf = ({ targets, queues }: Saved): Draft => (queues.length > 0 ? { ...targets, queues } : targets);

const TYPING_MS = 400;

const inPercent = (share: number): number => Math.round(share * 10_000) / 100;

function TargetFields({ targets, set, measured, canPool }: { targets: Draft; set(targets: Draft): void; measured?: number | null; canPool: boolean }): VNode {
  const bind = binder(targets, set);
  const share = (key: "service_level" | "shrinkage" | "max_occupancy" | "max_abandonment") => {
    const { name, value, set: change } = bind(key);
    return { name, fraction: true, value: typeof value === "number" ? inPercent(value) : undefined, set: (typed?: number) => change(typed && typed / 100) };
  };
  const isMeasured = typeof measured === "number";
  return (
    <>
      <div class="fields">
        <NumberField label={t("target-level")} required min={1} max={99.9} {...share("service_level")} />
        <NumberField label={t("target-within")} required fraction min={1} max={86_400} {...bind("within_s")} />
      </div>
      <NumberField label={t("target-shrinkage")} hint={isMeasured ? t("shrinkage-measured", { share: percent(measured) }) : t("shrinkage-hint")}
        placeholder={String(inPercent(measured ?? 0))} min={0} max={95} {...share("shrinkage")} />
      <NumberField label={t("target-patience")} hint={t("patience-hint")} fraction min={1} max={86_400} {...bind("patience_s")} />
      <NumberField label={t("target-occupancy")} min={10} max={100} {...share("max_occupancy")} />
      {canPool && <CheckField label={t("target-pool")} {...bind("pool")} />}
      <details>
        <summary>{t("more-targets")}</summary>
        <div class="fields">
          <NumberField label={t("target-asa")} fraction min={1} max={86_400} {...bind("max_asa_s")} />
          <NumberField label={t("target-abandonment")} min={0.1} max={99} {...share("max_abandonment")} />
          <NumberField label={t("target-concurrency")} placeholder="1" min={1} max={50} {...bind("concurrency")} />
          <NumberField label={t("target-fte-hours")} required fraction min={1} max={168} {...bind("fte_hours")} />
          <NumberField label={t("target-cost")} fraction min={0} max={1_000_000} {...bind("hourly_cost")} />
        </div>
      </details>
    </>
  );
}

function Answer({ staffing, level }: { staffing: Staffing; level?: number }): VNode {
  const { total, methods } = staffing;
  const { picker, cut } = useZoom(staffing.starts_ms, staffing.zone);
  const axis = { zone: staffing.zone, x: cut(staffing.starts_ms) };
  const agents: Series[] = [{ label: t("at-work"), values: cut(staffing.agents), color: paletteColor(0), kind: "steps" }];
  if (staffing.shrinkage > 0) agents.push({ label: t("scheduled"), values: cut(staffing.scheduled), color: paletteColor(1), kind: "steps" });
  const badge = <Badge id="staffing-method" tone={total.method === "simulated" ? "good" : "plain"}>{t(`method-${total.method}`)}</Badge>;
  return (
    <>
      <Tiles id="staffing-totals">
        <Tile name="fte" label={t("fte")} value={decimal(total.fte)}>{t("scheduled-in-all", { n: decimal(total.scheduled_hours) })}</Tile>
        <Tile name="peak" label={t("peak-scheduled")} value={count(total.peak_scheduled)}>{t("peak-at-work", { n: total.peak_agents })}</Tile>
        <Tile name="service_level" label={t("metric-service_level")} value={percent(total.service_level)}>{`${t("metric-asa_s")} ${seconds(total.asa_s)}`}</Tile>
        <Tile name="occupancy" label={t("metric-occupancy")} value={percent(total.occupancy)} />
        {typeof total.cost === "number" && <Tile name="cost" label={t("cost")} value={count(total.cost)} />}
      </Tiles>
      <Card title={t("agents-by-interval")} actions={<>{badge}{picker}</>}>
        <IntervalChart tall label={t("agents-by-interval")} unit="count" {...axis} series={agents} />
        {staffing.warnings.length > 0 && <Notice><Lines lines={staffing.warnings} /></Notice>}
      </Card>
      {staffing.notes.length > 0 && <Notice tone="plain"><Lines id="staffing-notes" lines={staffing.notes} /></Notice>}
      <Card title={t("service-by-interval")}>
        <IntervalChart label={t("service-by-interval")} unit="share" {...axis} level={level ? { y: level, label: t("target") } : undefined} series={[
          { label: t("metric-service_level"), values: cut(staffing.service_level), color: paletteColor(3), kind: "line" },
          { label: t("metric-occupancy"), values: cut(staffing.occupancy), color: paletteColor(2), kind: "line" },
        ]} />
      </Card>
      <Card title={t("methods")} lead={t("methods-lead")}>
        <Table id="staffing-methods" caption={t("methods")} rows={methods} columns={[
          { label: t("method"), cell: (one) => t(`method-${one.method}`) },
          { label: t("peak-scheduled"), number: true, cell: (one) => count(one.peak_scheduled) },
          { label: t("scheduled-hours"), number: true, cell: (one) => decimal(one.scheduled_hours) },
          { label: t("fte"), number: true, cell: (one) => decimal(one.fte) },
          { label: t("level-predicted"), number: true, cell: (one) => percent(one.service_level) },
          { label: t("level-simulated"), number: true, cell: (one) => percent(one.simulated_service_level) },
          { label: t("metric-abandonment"), number: true, cell: (one) => percent(one.abandonment) },
        ]} />
      </Card>
      <EqualCommand command={staffing.command} />
    </>
  );
}

function Shown({ version, picker, first }: Chosen & { first: Saved }): VNode {
  const [saved, setSaved] = useState(first);
  const [targets, setTargets] = useState(draftOf(first));
  const [queue, setQueue] = useState("");
  const [answer, setAnswer] = useState<{ key?: string; staffing?: Staffing; error?: unknown }>({});
  const [form, simulating, action] = [useRef<HTMLFormElement>(null), useRef(""), useAction()];
  const [below, wanted] = [path`forecasts/${version.id}/staffing`, { ...bodyOf(targets), queue: queue || undefined }];
  const key = JSON.stringify([wanted, language.value]);
  const job = useJob<Staffing>("staffing", (staffing) => simulating.current === key && setAnswer({ key, staffing }));
  function simulate(): void {
    simulating.current = key;
    job.start(() => api.post<Job>(below, { ...wanted, workbook: true }));
  }
  useEffect(() => {
    let isCurrent = true;
    const timer = setTimeout(async () => {
      if (!targets.service_level || !targets.within_s || !targets.fte_hours) return;
      try {
        const staffing = await api.post<Staffing>(`${below}/estimate`, wanted);
        if (!isCurrent) return;
        setAnswer({ key, staffing });
        simulate();
      } catch (error) {
        if (isCurrent) setAnswer((before) => ({ staffing: before.staffing, error }));
      }
    }, answer.staffing ? TYPING_MS : 0);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
      job.cancel();
    };
  }, [key]);

  const staffing = answer.key === key ? answer.staffing : undefined;
  const names = queue ? [queue] : version.queues;
  const levelOf = (name: string): number | undefined =>
    [...(targets.queues ?? []), ...(answer.staffing?.queues ?? [])].find((one) => one.name === name && one.service_level)?.service_level ?? targets.service_level;
  const [level, ...otherLevels] = new Set(names.map(levelOf));
  const isChanged = JSON.stringify(targets) !== JSON.stringify(draftOf(saved));
  async function save(): Promise<void> {
    if (!isChanged) return;
    const stored = await api.put<Saved>("targets", { revision: saved.revision, ...bodyOf(targets) });
    setSaved({ ...stored, ...bodyOf(targets) } as Saved);
    toast(t("targets-saved"), "good");
  }
  async function saveWorkbook(): Promise<void> {
    const encoded = staffing?.workbook ?? (await api.post<Staffing>(`${below}/estimate`, { ...wanted, workbook: true })).workbook;
    download(new Blob([Uint8Array.from(atob(encoded ?? ""), (letter) => letter.charCodeAt(0))]), "staffing.xlsx");
  }
  const next = (): unknown => form.current?.reportValidity() && action.run(() => save().then(() => navigate(href("schedule", ["new"], { forecast: version.id }))));
  const actions = (
    <>
      <Button id="staffing-workbook" icon={Download} disabled={!staffing || action.busy} onClick={() => action.run(saveWorkbook)}>{t("download-workbook")}</Button>
      <Button id="next" kind="primary" icon={ArrowRight} disabled={action.busy} onClick={next}>{t("next-schedule")}</Button>
    </>
  );
  return (
    <Page title={t("staffing")} lead={t("staffing-lead")} actions={actions}>
      <div class="row">
        {picker}
        <QueuePicker queues={version.queues} value={queue} set={setQueue} />
        <span class="hint">{`${dayRange(version.first, lastDay(version))} · ${version.zone}`}</span>
      </div>
      <Failure error={action.error ?? answer.error} />
      <QueueTargets names={names} known={answer.staffing?.queues} targets={targets} set={setTargets} />
      <div class="forecast-split">
        <div class="stack">
          <form class="card stack" id="targets" ref={form} onSubmit={submitted(() => action.run(save))}>
            <h2>{t("targets")}</h2>
            <TargetFields targets={targets} set={setTargets} measured={saved.measured_shrinkage} canPool={version.queues.length > 1} />
            <Button id="save-targets" type="submit" disabled={!isChanged || action.busy}>{t("save-targets")}</Button>
          </form>
          <JobProgress job={job} label={t("simulating")} />
          {staffing && staffing.total.method !== "simulated" && !job.isRunning && <Button id="simulate" onClick={simulate}>{t("simulate")}</Button>}
        </div>
        <div class={staffing ? "stack" : "stack forecast-outdated"} aria-busy={!staffing && !answer.error}>
          {answer.staffing ? <Answer staffing={answer.staffing} level={otherLevels.length > 0 ? undefined : level} /> : !answer.error && <Loading />}
        </div>
      </div>
    </Page>
  );
}

function WithTargets(chosen: Chosen): VNode {
  const { data, error } = useLoad(() => api.get<Saved>("targets"), []);
  return data ? <Shown {...chosen} first={data} /> : <Page title={t("staffing")}>{error ? <Failure error={error} /> : <Loading />}</Page>;
}

export const StaffingPage = ({ parts }: { parts: string[] }): VNode => (
  <WithVersion page="staffing" id={parts[0]}>{(chosen) => <WithTargets key={chosen.version.id} {...chosen} />}</WithVersion>
);
