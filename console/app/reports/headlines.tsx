// A report's headline figures, against the period before.

import { ArrowDownRight, ArrowUpRight, ChevronRight, Equal } from "lucide-preact";
import type { VNode } from "preact";
import { now } from "../api/session";
import { Sparkline } from "../ui/chart";
import { Badge } from "../ui/feedback";
import { Tile, Tiles } from "../ui/layout";
import { metricLabel, t } from "./messages";
import { changeOf, type Metric, WRITE } from "./metrics";
import { numberIn, type Report, type Timeline } from "./timeline";

function Comparison({ metric, value, before }: { metric: Metric; value: number | null; before: number | null }): VNode {
  const change = changeOf(metric, value, before);
  const write = WRITE[metric.unit];
  if (before === null) return <span class="report-change">{t("no-comparison")}</span>;
  const Icon = change?.direction === 1 ? ArrowUpRight : change?.direction === -1 ? ArrowDownRight : Equal;
  return (
    <span class="report-change">
      {change && (
        <Badge tone={change.tone}>
          <Icon size={13} role="img" aria-label={t(`change${change.direction}`)} />
          {metric.unit === "share" ? t("points", { n: change.size }) : write(change.size)}
        </Badge>
      )}
      <span>{t("was", { value: write(before) })}</span>
    </span>
  );
}

interface HeadlinesProps {
  metrics: Metric[];
  report: Report;
  before?: Report;
  /** Given only where it counts the same things as the report. */
  timeline?: Timeline;
  /** Where the conversations behind a figure are listed. */
  hrefOf(name: string): string | undefined;
}

export function Headlines({ metrics, report, before, timeline, hrefOf }: HeadlinesProps): VNode {
  // A period without any rows may lie before the history begins, so it is not a period of zeros.
  const earlier = before?.rows.length ? before.total : undefined;
  const passed = timeline?.times.filter((time) => time <= now()).length;
  return (
    <Tiles id="headlines">
      {metrics.map((metric) => {
        const { name, unit, over } = metric;
        const value = numberIn(report.total, name);
        const trend = unit === "count" ? timeline?.sums(name) : over && timeline?.means(name, over);
        const href = value ? hrefOf(name) : undefined;
        return (
          <Tile key={name} name={name} label={metricLabel(name)} value={WRITE[unit](value)}>
            <Comparison metric={metric} value={value} before={numberIn(earlier, name)} />
            {href && <a class="report-drill" href={href} aria-label={t("list-these", { name: metricLabel(name) })}><ChevronRight size={16} aria-hidden /></a>}
            {trend && <Sparkline values={trend.slice(0, passed)} />}
          </Tile>
        );
      })}
    </Tiles>
  );
}
