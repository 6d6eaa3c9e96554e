// Peak's charts: the hour ahead after the hour behind, and the same hour at other levels of traffic.

import { Activity } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { hourMinute } from "../lib/dates";
import { percent } from "../lib/format";
import { useLoad } from "../lib/hooks";
import { readLastHour } from "../reports/requests";
import { Button } from "../ui/button";
import { Chart, paletteColor, type Series } from "../ui/chart";
import { Empty, Problem } from "../ui/feedback";
import { Card } from "../ui/layout";
import { Segments } from "../ui/segments";
import { type Forecast, METRICS, type Plan, type Range, type Traffic } from "./forecast";
import { t } from "./messages";
import { LEVELS, type Outlook, useCurve } from "./outlook";
import { scenarioName } from "./parts";

const STEP_MS = 300_000;
const STEPS_AHEAD = 12;
/** The count in a report that each rate is made of. */
const PARTS = { service_level: "answered_within", abandonment: "abandoned" };
const UNITS = { service_level: "share", abandonment: "share", mean_wait_s: "seconds", waiting_at_end: "count" } as const;

type Ranges = (Range | null | undefined)[];

function banded(label: string, color: string, ranges: Ranges): Series {
  const edge = (name: keyof Range): (number | null)[] => ranges.map((range) => range?.[name] ?? null);
  return { label, color, values: edge("median"), band: { low: edge("low"), high: edge("high") } };
}

function MetricChoice<Name extends string>({ names, value, onChoose }: { names: Record<Name, unknown>; value: Name; onChoose(name: NoInfer<Name>): void }): VNode {
  const options = (Object.keys(names) as Name[]).map((name) => ({ value: name, label: t(`metric-${name}`) }));
  return <div><Segments label={t("metric")} options={options} value={value} onChoose={onChoose} /></div>;
}

/** The hour as things are, and with the plan switched the other way. */
function scenarios(plan: Plan | undefined, current: Ranges, proposed: Ranges): Series[] {
  return [banded(t("effect-now"), paletteColor(0), current), ...(plan ? [{ ...banded(scenarioName(plan), paletteColor(1), proposed), dashed: true }] : [])];
}

/** A forecast is one range for the whole hour, so its band is level: the chart invents no course within the hour. */
export function HourChart({ outlook, forecast, plan, actions }: { outlook: Outlook; forecast: Forecast; plan?: Plan; actions?: VNode | false }): VNode {
  const [name, choose] = useState<keyof typeof PARTS>("service_level");
  const { atMs } = outlook;
  const past = useLoad(readLastHour, [atMs]).data;
  const behind = past?.times.filter((time) => time < atMs) ?? [];
  const ahead = Array.from({ length: STEPS_AHEAD + 1 }, (_, at) => atMs + at * STEP_MS);
  const level = (range?: Range | null): Ranges => [...behind.map(() => null), ...ahead.map(() => range)];
  // Both bands come from one forecast, so that they meet the same customers.
  const { current, proposed } = outlook.plans.find((one) => one.plan.name === plan?.name)?.forecast ?? forecast;
  const measured = past?.shares(PARTS[name], "offered").slice(0, behind.length);
  const series = [
    ...(measured ? [{ label: t("measured"), color: "--soft", values: [...measured, ...ahead.map(() => null)] }] : []),
    ...scenarios(plan, level(current.total[name]), level(proposed?.total[name])),
  ];
  const heading = (time: number): string =>
    t("range", time < atMs ? { low: hourMinute(time), high: hourMinute(time + STEP_MS) } : { low: hourMinute(atMs), high: hourMinute(atMs + STEPS_AHEAD * STEP_MS) });
  return (
    <Card id="hour" title={t("next-hour")} lead={t("next-hour-lead")} actions={actions}>
      <MetricChoice names={PARTS} value={name} onChoose={choose} />
      <Chart tall label={`${t("next-hour")}: ${t(`metric-${name}`)}`} x={[...behind, ...ahead]} series={series} unit="share" text={percent} heading={heading}
        marker={{ x: atMs, label: t("forecast-from", { time: hourMinute(atMs) }) }} />
    </Card>
  );
}

export function CurveChart({ traffic, plan, isQuick }: { traffic: Traffic; plan?: Plan; isQuick?: boolean }): VNode {
  const [name, choose] = useState<keyof typeof UNITS>("service_level");
  const [isAsked, ask] = useState(false);
  const isWanted = isQuick || isAsked;
  const { points, isRunning, error } = useCurve(traffic, plan, isWanted);
  const ranges = (variant: "current" | "proposed") => LEVELS.map((level) => points.get(level)?.[variant]?.total[name]);
  const series = scenarios(plan, ranges("current"), ranges("proposed"));
  return (
    <Card id="curve" title={t("curve")} lead={isWanted && isRunning ? t("forecasting") : t("curve-lead")}>
      {isWanted ? (
        <>
          <MetricChoice names={UNITS} value={name} onChoose={choose} />
          <Chart tall label={`${t("curve")}: ${t(`metric-${name}`)}`} x={LEVELS} series={series} unit={UNITS[name]}
            text={METRICS.find((one) => one.name === name)?.text ?? String} tick={(level) => `${level}%`} heading={(level) => t("of-expected", { level })}
            marker={{ x: 100, label: t("expected") }} />
        </>
      ) : <Empty icon={Activity} title={t("curve-slow", { runs: LEVELS.length })}><Button onClick={() => ask(true)}>{t("curve-run")}</Button></Empty>}
      <Problem error={error} />
    </Card>
  );
}
