// The pieces that forecasts are written with.

import { TrendingUp } from "lucide-preact";
import type { VNode } from "preact";
import { UNKNOWN } from "../lib/format";
import { visible, visibleName } from "../lib/text";
import { Badge, Empty } from "../ui/feedback";
import type { Metric, Plan, Range, Result, Verdict } from "./forecast";
import { t } from "./messages";

const TONES = { better: "good", mixed: "warn", worse: "bad", unclear: "plain" } as const;
/** The hour as things are. */
export const CURRENT_COLOR = "--series-2";
export const PLAN_COLORS = ["--series-1", "--series-3", "--series-4", "--series-5"];

export const rangeText = (range: Range, text: Metric["text"]): string =>
  (text(range.low) === text(range.high) ? text(range.low) : t("range", { low: text(range.low), high: text(range.high) }));

export function Ranged({ range, text }: { range?: Range | null; text: Metric["text"] }): VNode {
  return range ? <span class="peak-ranged"><b>{text(range.median)}</b> <small class="hint">{rangeText(range, text)}</small></span> : <>{UNKNOWN}</>;
}

export function VerdictBadge({ verdict }: { verdict?: Verdict | "mixed" }): VNode {
  return verdict ? <Badge tone={TONES[verdict]}>{t(`effect-${verdict}`)}</Badge> : <>{UNKNOWN}</>;
}

/** The name of the hour in which this plan is switched the other way. */
export const scenarioName = (plan: Plan): string => t(plan.on ? "without-plan" : "with-plan", { name: visibleName(plan.name) });

export function NoForecast({ result }: { result: Result }): VNode {
  return (
    <div data-no-forecast>
      <Empty icon={TrendingUp} title={t("no-forecast")}>{t("no-forecast-lead")}<small lang="en">{visible(result.detail)}</small></Empty>
    </div>
  );
}
