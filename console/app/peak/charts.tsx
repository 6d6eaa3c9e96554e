// The hour ahead after the half hour behind, as things are and with each plan.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/session";
import { hourMinute } from "../lib/dates";
import { count, seconds } from "../lib/format";
import { useLoad } from "../lib/hooks";
import { readLastHour, readRecent } from "../reports/requests";
import { Chart, type Series, type Values } from "../ui/chart";
import { Segments } from "../ui/segments";
import { type Forecast, percent, type Range, type Scenario } from "./forecast";
import { t } from "./messages";
import { CURRENT_COLOR, scenarioName } from "./parts";

const STEP_MS = 300_000;
const BEHIND_MS = 1_800_000;
const POLL_MS = 30_000;
const UNITS = { waiting: "count", service_level: "share", mean_wait_s: "seconds", abandonment: "share" } as const;
const WRITE = { count, share: percent, seconds };
type Name = keyof typeof UNITS;

/** What was measured, by time. A rate stands in the middle of its five minutes, and only once they are over. */
async function readPast(): Promise<Record<Name, [number, number | null][]>> {
  const atMs = now();
  const [{ samples }, hour] = await Promise.all([readRecent(), readLastHour()]);
  const isShown = (from: number, to = from): boolean => from >= atMs - BEHIND_MS && to < atMs;
  const timed = (values: Values) => hour.times.flatMap((time, at): [number, number | null][] => (isShown(time, time + STEP_MS) ? [[time + STEP_MS / 2, values[at] ?? null]] : []));
  return {
    waiting: samples.filter(({ at_ms }) => isShown(at_ms)).map(({ at_ms, waiting }) => [at_ms, waiting]),
    service_level: timed(hour.shares("answered_within", "offered")),
    mean_wait_s: timed(hour.means("asa_s", "answered")),
    abandonment: timed(hour.shares("abandoned", "offered")),
  };
}

interface HourProps {
  forecast: Forecast;
  atMs: number;
  scenarios: Scenario[];
  /** Only its band is drawn, beside that of the hour as things are. */
  chosen?: Scenario;
  target?: number;
}

export function HourChart({ forecast: { current, basis }, atMs, scenarios, chosen, target }: HourProps): VNode {
  const [name, choose] = useState<Name>("waiting");
  const loaded = useLoad(readPast, [], POLL_MS).data;
  const measured = loaded?.[name].filter(([time]) => time < atMs) ?? [];
  const past = measured.some(([, value]) => value !== null) ? measured : [];
  // The queue's length is known now; a rate only for each step.
  const waiting = basis.queues.reduce((sum, queue) => sum + queue.waiting, 0);
  const start: Range[] = name === "waiting" ? [{ low: waiting, median: waiting, high: waiting }] : [];
  const ahead = [...start.map(() => atMs), ...current.steps.map(({ until_s }) => atMs + until_s * 1000 - (name === "waiting" ? 0 : STEP_MS / 2))];
  function line({ steps }: Forecast["current"], label: string, color: string, hasBand: boolean): Series {
    const ranges = [...past.map(() => null), ...start, ...steps.map((step) => step[name])];
    const edge = (side: keyof Range): Values => ranges.map((range) => range?.[side] ?? null);
    return { label, color, values: edge("median"), kind: "line", dashed: !hasBand, band: hasBand ? { low: edge("low"), high: edge("high") } : undefined };
  }
  const behind: Series = { label: t(`measured-${name}`), color: "--soft", kind: "line", values: [...past.map(([, value]) => value), ...ahead.map((_, at) => start[at]?.median ?? null)] };
  const series: Series[] = [
    ...(past.length ? [behind] : []),
    line(current, t("effect-now"), CURRENT_COLOR, true),
    ...scenarios.map((one) => line(one.proposed, scenarioName(one.plan), one.color, one === chosen)),
  ];
  const heading = (time: number): string => (name === "waiting" ? hourMinute(time) : t("range", { low: hourMinute(time - STEP_MS / 2), high: hourMinute(time + STEP_MS / 2) }));
  const options = (Object.keys(UNITS) as Name[]).map((value) => ({ value, label: t(value === "waiting" ? value : `metric-${value}`), attributes: { "data-metric": value } }));
  return (
    <section id="hour" class="card stack">
      <header class="row">
        <div class="grow heading"><h2>{t("next-hour")}</h2><p class="hint">{t("next-hour-lead")}</p></div>
        <Segments label={t("metric")} options={options} value={name} onChoose={choose} />
      </header>
      <Chart tall label={`${t("next-hour")}: ${options.find(({ value }) => value === name)?.label}`} x={[...past.map(([time]) => time), ...ahead]} series={series}
        unit={UNITS[name]} text={WRITE[UNITS[name]]} heading={heading} marker={{ x: atMs, label: t("now-at", { time: hourMinute(atMs) }) }}
        level={name === "service_level" && target ? { y: target, label: t("target-of", { target: percent(target) }) } : undefined} />
    </section>
  );
}
