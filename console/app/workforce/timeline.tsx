// People by time of day: a row of bars for each, and an optional thin lane below it.

import type { ComponentChildren, VNode } from "preact";
import { Scroller } from "./scroller";
import { clock, times } from "./time";
import "./timeline.css";

export interface Bar {
  startMs: number;
  endMs: number;
  kind: "work" | "break" | "meal" | "other" | "leave" | "good" | "warn" | "bad" | "off";
  title: string;
}

export interface TimelineRow {
  key: string | number;
  label: ComponentChildren;
  /** Later bars lie on top of earlier ones. */
  bars: Bar[];
  below?: Bar[];
  /** Shown after the lanes, such as a total. */
  end?: ComponentChildren;
}

interface TimelineProps {
  zone: string;
  fromMs: number;
  toMs: number;
  rows: TimelineRow[];
  nowMs?: number;
  id?: string;
  onPick?(key: string): void;
}

const QUARTER_MS = 900_000;
const HOUR_MS = 3_600_000;
const TICKS_MAX = 13;

/** Full hours on the zone's clock, which need not be full hours in UTC. */
function ticksOf(fromMs: number, toMs: number, zone: string): number[] {
  const first = Math.ceil(fromMs / QUARTER_MS) * QUARTER_MS;
  const every = Math.ceil((toMs - fromMs) / HOUR_MS / TICKS_MAX);
  const quarters = Array.from({ length: Math.max(0, Math.ceil((toMs - first) / QUARTER_MS)) }, (_, at) => first + at * QUARTER_MS);
  return quarters.filter((ms) => clock(ms, zone).endsWith(":00")).filter((_, at) => at % every === 0);
}

export function Timeline({ zone, fromMs, toMs, rows, nowMs, id, onPick }: TimelineProps): VNode {
  const place = (ms: number): number => (100 * (Math.max(fromMs, Math.min(toMs, ms)) - fromMs)) / (toMs - fromMs);
  const describe = (bar: Bar): string => `${bar.title} ${times(bar.startMs, bar.endMs, zone)}`;
  function lane(all: Bar[], kind: string): VNode {
    const bars = all.filter((bar) => bar.endMs > fromMs && bar.startMs < toMs).map((bar) => ({ ...bar, title: describe(bar) }));
    return (
      <div class={`timeline-lane ${kind}`} {...(bars.length > 0 && { role: "img" as const, "aria-label": bars.map((bar) => bar.title).join(", ") })}>
        {bars.map((bar) => <i data-kind={bar.kind} title={bar.title} style={{ left: `${place(bar.startMs)}%`, right: `${100 - place(bar.endMs)}%` }} />)}
      </div>
    );
  }
  const isNowShown = nowMs !== undefined && nowMs >= fromMs && nowMs <= toMs;
  return (
    <Scroller rows="[data-row]">
      <div class="timeline" id={id} tabindex={onPick ? undefined : 0}>
        <div class="timeline-row timeline-axis" aria-hidden>
          <span />
          <div class="timeline-lanes">{ticksOf(fromMs, toMs, zone).map((ms) => <span style={{ left: `${place(ms)}%` }}>{clock(ms, zone)}</span>)}</div>
        </div>
        {rows.map(({ key, label, bars, below, end }) => (
          <div key={key} class={onPick ? "timeline-row picks" : "timeline-row"} data-row={key} onClick={() => onPick?.(String(key))}>
            {onPick ? <button type="button" class="ellipsis">{label}</button> : <span class="ellipsis">{label}</span>}
            <div class="timeline-lanes">
              {lane(bars, "")}
              {below && lane(below, "thin")}
              {isNowShown && <b class="timeline-now" style={{ left: `${place(nowMs)}%` }} />}
            </div>
            <span class="timeline-end">{end}</span>
          </div>
        ))}
      </div>
    </Scroller>
  );
}

/** What the colours of a timeline mean. */
export const Legend = ({ kinds }: { kinds: [Bar["kind"], string][] }): VNode => (
  <p class="chart-legend timeline-legend">{kinds.map(([kind, label]) => <span><i data-kind={kind} />{label}</span>)}</p>
);
