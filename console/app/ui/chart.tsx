// The one chart: lines, bars and bands on uPlot, with a legend and a tooltip, or bare as a sparkline.

import type { RefObject, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import Plot from "uplot";
import "uplot/dist/uPlot.min.css";
import { dateTime } from "../lib/dates";
import { UNKNOWN } from "../lib/format";
import { language } from "../lib/language";
import { isDark } from "../lib/theme";
import { columnsOf, type Drawing, optionsOf, type Series } from "./chart-options";
import "./chart.css";

export type { Series, Values } from "./chart-options";

/** The colours of series that have no meaning of their own, in order. */
export const PALETTE = ["--series-1", "--series-2", "--series-3", "--series-4", "--series-5"];

export const paletteColor = (at: number): string => PALETTE[at % PALETTE.length] ?? "--series-1";

/** Draws into the element that gets the ref. New values are redrawn in place; a new shape, theme or language starts afresh. */
function usePlot(drawing: Drawing, onCursor?: (at: number | null, left: number) => void): RefObject<HTMLDivElement | null> {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot | null>(null);
  const newest = useRef(drawing);
  newest.current = drawing;
  const shape = JSON.stringify([drawing.unit, drawing.zone?.name, drawing.series.map((one) => [one.color, one.kind, one.dashed, !!one.band])]);
  useEffect(() => {
    const parent = box.current;
    if (!parent) return;
    const size = (): { width: number; height: number } => ({ width: parent.clientWidth, height: parent.clientHeight });
    const options = optionsOf(() => newest.current, getComputedStyle(parent));
    const setCursor = [({ cursor, over }: Plot) => onCursor?.(cursor.idx ?? null, (cursor.left ?? 0) + over.offsetLeft)];
    const made = (plot.current = new Plot({ ...options, ...size(), hooks: { ...options.hooks, setCursor } }, columnsOf(newest.current), parent));
    const resized = new ResizeObserver(() => made.setSize(size()));
    resized.observe(parent);
    return () => {
      resized.disconnect();
      made.destroy();
      plot.current = null;
    };
  }, [shape, isDark.value, language.value]);
  const columns = columnsOf(drawing);
  useEffect(() => plot.current?.setData(columns), [JSON.stringify([columns, drawing.marker, drawing.level])]);
  return box;
}

const Swatch = ({ series }: { series: Series }): VNode => <i class={`chart-swatch ${series.kind ?? ""}`} style={{ color: `var(${series.color})` }} />;

interface ChartProps extends Omit<Drawing, "isBare"> {
  /** What it shows, for screen readers. */
  label: string;
  /** The tooltip's heading; by default the date and time. */
  heading?(x: number): string;
  /** A click on a position. */
  onPick?(at: number): void;
  tall?: boolean;
}

/** The arrow keys read it value by value, as the pointer does. */
export function Chart({ label, heading = dateTime, onPick, tall, ...drawing }: ChartProps): VNode {
  const [cursor, setCursor] = useState<{ at: number; left: number } | null>(null);
  const box = usePlot(drawing, (at, left) => setCursor(at === null ? null : { at, left }));
  const { x, series } = drawing;
  const width = box.current?.clientWidth ?? 0;
  const write = (value?: number | null): string => (typeof value === "number" ? drawing.text(value) : UNKNOWN);
  function move(event: KeyboardEvent): void {
    if (event.key === "Enter" && cursor) return onPick?.(cursor.at);
    if (event.key === "Escape") return setCursor(null);
    const from = cursor?.at ?? -1;
    const to = ({ ArrowRight: from + 1, ArrowLeft: from - 1, Home: 0, End: x.length - 1 } as Record<string, number>)[event.key];
    if (to === undefined) return;
    event.preventDefault();
    const at = Math.max(0, Math.min(x.length - 1, to));
    setCursor({ at, left: (width * (at + 0.5)) / x.length });
  }
  function tooltip({ at, left }: { at: number; left: number }): VNode | null {
    const position = x[at];
    if (position === undefined) return null;
    const measured = series.filter((one) => typeof one.values[at] === "number");
    return (
      <div class="chart-tip" style={left > width / 2 ? { right: `${width - left + 12}px` } : { left: `${left + 12}px` }}>
        <strong>{heading(position)}</strong>
        {measured.length === 0 && <p>{UNKNOWN}</p>}
        {measured.map((one) => (
          <p>
            <Swatch series={one} /><bdi class="grow">{one.label}</bdi><b>{write(one.values[at])}</b>
            {one.band && <span class="hint">{write(one.band.low[at])} – {write(one.band.high[at])}</span>}
          </p>
        ))}
      </div>
    );
  }
  return (
    <figure class={`chart ${tall ? "tall" : ""} ${onPick ? "picks" : ""}`}>
      <div class="chart-plot" ref={box} role="img" aria-label={label} tabindex={0} onKeyDown={move} onBlur={() => setCursor(null)}
        onClick={() => cursor && onPick?.(cursor.at)} />
      <div aria-live="polite">{cursor && tooltip(cursor)}</div>
      <figcaption class="chart-legend">{series.map((one) => <span><Swatch series={one} /><bdi>{one.label}</bdi></span>)}</figcaption>
    </figure>
  );
}

/** A trend without axes, beside the figure that it belongs to. */
export function Sparkline({ values }: { values: (number | null)[] }): VNode {
  const series: Series[] = [{ label: "", values, color: paletteColor(0), kind: "area" }];
  const box = usePlot({ x: values.map((_, at) => at), series, text: String, unit: "count", isBare: true });
  return <div class="sparkline" ref={box} aria-hidden />;
}

export interface Ranked {
  label: string;
  value: number;
}

const RANKED_MAX = 8;

/** Named values as horizontal bars, largest first. */
export function Ranking({ rows, text }: { rows: Ranked[]; text(value: number): string }): VNode {
  const shown = rows.toSorted((a, b) => b.value - a.value).slice(0, RANKED_MAX);
  const full = shown[0]?.value || 1;
  return (
    <ol class="chart-ranking">
      {shown.map(({ label, value }) => (
        <li>
          <bdi class="ellipsis" title={label}>{label}</bdi>
          <span class="chart-meter"><i style={{ width: `${(100 * value) / full}%` }} /></span>
          <b>{text(value)}</b>
        </li>
      ))}
    </ol>
  );
}
