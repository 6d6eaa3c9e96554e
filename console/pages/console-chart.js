// A line chart over time that follows its card's width and the colour scheme.

import { dateTime, hourMinute, monthDay, UNKNOWN } from "./console-format.js";
import { html, useEffect, useRef, useState } from "./htm-preact.js";
import Plot from "./uplot.js";
import { language, t } from "./words.js";

/** @typedef {{label: string, colour: string, values: (number|null)[]}} Series `colour` names a variable of the style sheet. */

const HEIGHT = 200;
const STEPS = [1, 10, 100, 1000, 10_000, 100_000, 1_000_000].flatMap((power) => [power, 2 * power, 5 * power]);
const dark = matchMedia("(prefers-color-scheme: dark)");
const sheet = new URL("./uplot.css", import.meta.url);
document.head.append(Object.assign(document.createElement("link"), { rel: "stylesheet", href: sheet }));

/** @param {{title: string, times: number[], series: Series[], text: (value: number) => string, most?: number}} props */
export function Chart({ title, times, series, text, most }) {
  const box = useRef(/** @type {HTMLElement|null} */ (null));
  const [isDark, setDark] = useState(dark.matches);
  useEffect(() => {
    const parent = box.current;
    if (!parent) return;
    /** @param {string} name */
    const colour = (name) => getComputedStyle(parent).getPropertyValue(name);
    const axis = { stroke: colour("--soft"), grid: { stroke: colour("--line"), width: 1 }, ticks: { show: false } };
    /** @param {number} ms */
    const tick = (ms) => (hourMinute(ms) === "00:00" ? monthDay(ms) : hourMinute(ms));
    /** @param {(value: number) => string} write @returns {(plot: unknown, value: number|null) => string} */
    const legend = (write) => (_, value) => (value === null ? UNKNOWN : write(value));
    /** @param {(value: number) => string} write @returns {(plot: unknown, values: number[]) => string[]} */
    const labels = (write) => (_, values) => values.map(write);
    /** @type {(plot: unknown, low: number, high: number) => number[]} */
    const range = (_, __, high) => [0, most ?? Math.max(4, high * 1.1)];
    const size = () => ({ width: parent.clientWidth, height: HEIGHT });
    const options = {
      ...size(),
      ms: 1,
      padding: [10, 32, 0, 0],
      scales: { y: { range } },
      axes: [
        { ...axis, space: 70, size: 30, values: labels(tick) },
        { ...axis, values: labels(text), incrs: most ? [most / 4] : STEPS },
      ],
      series: [
        { label: t("time"), value: legend(dateTime) },
        ...series.map((one) => {
          const stroke = colour(one.colour);
          return { label: one.label, stroke, width: 2, value: legend(text), points: { show: true, size: times.length > 48 ? 4 : 8, fill: stroke } };
        }),
      ],
    };
    const plot = new Plot(options, [times, ...series.map((one) => one.values)], parent);
    const resized = new ResizeObserver(() => plot.setSize(size()));
    const recolour = () => setDark(dark.matches);
    resized.observe(parent);
    dark.addEventListener("change", recolour);
    return () => {
      dark.removeEventListener("change", recolour);
      resized.disconnect();
      plot.destroy();
    };
  }, [times, language(), isDark]);
  return html`<figure class="card"><figcaption>${title}</figcaption><div class="chart" ref=${box}></div></figure>`;
}
