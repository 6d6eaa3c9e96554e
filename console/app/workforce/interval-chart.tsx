// A chart of intervals, on the clock of a plan's time zone.

import type { ComponentProps, VNode } from "preact";
import { percent, seconds } from "../lib/format";
import { Chart } from "../ui/chart";
import { clock, dayTime, monthDay } from "./time";

type ChartProps = ComponentProps<typeof Chart>;

const TEXTS = { count: (value: number) => value.toLocaleString("en", { maximumFractionDigits: 1 }), share: percent, seconds };

/** `x` holds the intervals' starts in milliseconds. */
export function IntervalChart({ zone, ...chart }: Omit<ChartProps, "zone" | "text"> & Partial<Pick<ChartProps, "text">> & { zone: string }): VNode {
  const axis = { name: zone, hourMinute: (ms: number) => clock(ms, zone), monthDay: (ms: number) => monthDay(ms, zone) };
  return <Chart text={TEXTS[chart.unit]} heading={(ms) => dayTime(ms, zone)} {...chart} zone={axis} />;
}
