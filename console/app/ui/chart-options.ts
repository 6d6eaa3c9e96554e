// What a chart shows, and its translation into uPlot's columns and options.

import Plot from "uplot";
import { hourMinute, monthDay } from "../lib/dates";

/** Null is a gap: nothing was measured there. */
export type Values = (number | null)[];

export interface Series {
  label: string;
  values: Values;
  /** The name of a colour token. */
  color: string;
  /** A `line` has no points; by default a short series has them. `steps` hold each value across its interval. */
  kind?: "area" | "bars" | "line" | "steps";
  dashed?: boolean;
  band?: { low: Values; high: Values };
}

export interface Drawing {
  /** Times in milliseconds, unless there is a `tick`. */
  x: number[];
  series: Series[];
  text(value: number): string;
  unit: "count" | "share" | "seconds";
  /** The time zone of the axis and its labels; by default the browser's. */
  zone?: { name: string; hourMinute(ms: number): string; monthDay(ms: number): string };
  /** Labels an axis that is not time. */
  tick?(x: number): string;
  /** A labelled vertical line. */
  marker?: { x: number; label: string };
  /** A labelled horizontal line, such as a target. */
  level?: { y: number; label: string };
  isBare?: boolean;
}

const DAY_MS = 86_400_000;
const POINTS_SHOWN_MAX = 32;
const STEPS = {
  count: [1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7].flatMap((power) => [power, 2 * power, 5 * power]),
  share: [0.25, 0.5, 1],
  seconds: [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21_600, 43_200, 86_400, 259_200, 864_000, 8_640_000],
};

/** The positions, every series' values, and then each band's upper and lower edge. */
export const columnsOf = ({ x, series }: Drawing): Plot.AlignedData =>
  [x, ...series.map((one) => one.values), ...series.flatMap(({ band }) => (band ? [band.high, band.low] : []))];

/** A value between two gaps has no line to show it. */
const lonePoints = (values: ArrayLike<number | null | undefined>): number[] =>
  Array.from(values).flatMap((value, at) => (value != null && values[at - 1] == null && values[at + 1] == null ? [at] : []));

function seriesOptions(one: Series, color: string, isBare: boolean): Plot.Series {
  if (one.kind === "bars") return { fill: `${color}55`, width: 0, points: { show: false }, paths: Plot.paths.bars?.({ size: [0.7, 48], radius: 0.15 }) };
  function filter(plot: Plot, at: number): number[] | null {
    const values = plot.data[at] ?? [];
    return isBare || one.kind === "line" || one.kind === "steps" || values.length > POINTS_SHOWN_MAX ? lonePoints(values) : [...Array(values.length).keys()];
  }
  return {
    stroke: color,
    width: isBare ? 1.5 : 2,
    ...(one.kind === "steps" && { paths: Plot.paths.stepped?.({ align: 1 }) }),
    dash: one.dashed ? [7, 5] : undefined,
    fill: one.kind === "area" ? `${color}22` : undefined,
    points: { show: true, size: isBare ? 4 : 6, fill: color, filter },
  };
}

/** `newest` is asked at each redraw, so that new values need no new plot. */
export function optionsOf(newest: () => Drawing, style: CSSStyleDeclaration): Omit<Plot.Options, "width" | "height"> {
  const { series, unit, isBare = false, tick, zone } = newest();
  // The tokens that charts use are six hexadecimal digits, so two more make them translucent.
  const color = (name: string): string => style.getPropertyValue(name).trim();
  const fontPx = Math.round(parseFloat(style.fontSize) * 0.85);
  const axis = { show: !isBare, stroke: color("--soft"), font: `${fontPx}px ${style.fontFamily}`, ticks: { show: false } };
  const banded = series.filter((one) => one.band);
  const edge = (one: Series): Plot.Series => ({ stroke: `${color(one.color)}33`, width: 1, points: { show: false } });

  function xRange(): Plot.Range.MinMax {
    const { x } = newest();
    const [first = 0, last = 0] = [x[0], x.at(-1)];
    if (first === last) return tick || isBare ? [first - 1, first + 1] : [first - DAY_MS / 2, first + DAY_MS / 2];
    const margin = series.some((one) => one.kind === "bars") ? (last - first) / (x.length - 1) / 2 : 0;
    return [first - margin, last + margin];
  }
  function timeLabels(_: Plot, ticks: number[]): string[] {
    const [first = 0, second = Infinity] = newest().x;
    const isDaily = second - first > DAY_MS * 0.9;
    const write = zone ?? { hourMinute, monthDay };
    return ticks.map((ms) => (write.hourMinute(ms) === "00:00" ? write.monthDay(ms) : isDaily ? "" : write.hourMinute(ms)));
  }
  function drawMarker({ ctx, bbox, valToPos }: Plot): void {
    const { marker, level } = newest();
    ctx.save();
    Object.assign(ctx, { fillStyle: color("--soft"), font: `${fontPx * Plot.pxRatio}px ${style.fontFamily}`, textAlign: "center", textBaseline: "bottom" });
    if (marker) {
      const left = Math.round(valToPos(marker.x, "x", true));
      ctx.fillRect(left, bbox.top, Plot.pxRatio, bbox.height);
      ctx.fillText(marker.label, left, bbox.top - 5 * Plot.pxRatio);
    }
    if (level) {
      const top = Math.round(valToPos(level.y, "y", true));
      Object.assign(ctx, { fillStyle: color("--good"), textAlign: "right" });
      ctx.fillRect(bbox.left, top, bbox.width, Plot.pxRatio);
      ctx.fillText(level.label, bbox.left + bbox.width, top - 3 * Plot.pxRatio);
    }
    ctx.restore();
  }

  return {
    ms: 1,
    ...(zone && { tzDate: (ms: number) => Plot.tzDate(new Date(ms), zone.name) }),
    padding: isBare ? [3, 2, 2, 2] : [newest().marker ? 24 : 12, 24, 0, 0],
    legend: { show: false },
    cursor: { show: !isBare, y: false, drag: { x: false, y: false }, points: { show: false } },
    scales: {
      x: { time: !tick && !isBare, range: xRange },
      y: { range: (_, __, high) => [0, unit === "share" ? 1 : isBare ? high * 1.2 || 1 : Math.max(4, high * 1.1 || 0)] },
    },
    axes: [
      {
        ...axis, space: fontPx * 6, size: fontPx * 2.4, grid: { show: false },
        ...(tick ? { values: (_: Plot, ticks: number[]) => ticks.map(tick) } : { values: timeLabels }),
      },
      {
        ...axis, space: fontPx * 2.6, size: fontPx * (unit === "seconds" ? 5.4 : 4), incrs: STEPS[unit], grid: { stroke: color("--line"), width: 1 },
        values: (_, ticks) => ticks.map((value) => newest().text(value)),
      },
    ],
    series: [{}, ...series.map((one) => seriesOptions(one, color(one.color), isBare)), ...banded.flatMap((one) => [edge(one), edge(one)])],
    bands: banded.map((one, at) => ({ series: [series.length + 2 * at + 1, series.length + 2 * at + 2], fill: `${color(one.color)}24` })),
    hooks: { draw: [drawMarker] },
  };
}
