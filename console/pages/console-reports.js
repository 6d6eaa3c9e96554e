// Reports: charts and a table from the history, by queue, agent or channel, with export.

import { api, may, now, query, request } from "./console-api.js";
import { Chart } from "./console-chart.js";
import { count, dateTime, download, isoDay, percent, seconds, zone } from "./console-format.js";
import { agentName, channelName, DateFields, Filters, queueName, useView } from "./console-names.js";
import { Pager, Problem, Table, useAction, useFields, useLoad } from "./console-ui.js";
import { html, useMemo, useState } from "./htm-preact.js";
import { visibleName } from "./text.js";
import { t } from "./words.js";

/**
 * @typedef {Record<string, any>} Row
 * @typedef {{from: string, to: string, current: boolean, rows: Row[], total: Row}} Report
 */

const ROWS = 100;
/** Each interval's usual length in minutes. */
const INTERVALS = new Map([["5m", 5], ["15m", 15], ["30m", 30], ["1h", 60], ["day", 1440], ["week", 10_080], ["month", 43_830]]);
const OF_CONTACTS = {
  contacts: count, offered: count, answered: count, abandoned: count, missed: count, cancelled: count, service_level: percent,
  abandonment: percent, asa_s: seconds, aht_s: seconds, transfers: count, csat: percent, ai_containment: percent, open: count,
};
const OF_AGENTS = {
  offered: count, answered: count, declined: count, missed: count, aht_s: seconds, transfers: count, csat: percent,
  occupancy: percent, time_handling_s: seconds, time_wrap_up_s: seconds, time_available_s: seconds, time_paused_s: seconds,
};

/**
 * Sums a report's rows by interval, and fills in the intervals that it leaves out because nothing happened.
 * @param {Report} report
 * @param {number} step An interval's usual length in milliseconds.
 */
function overTime(report, step) {
  const end = Date.parse(report.to);
  /** @type {Map<number, Row[]>} */
  const groups = new Map([[Date.parse(report.from), []]]);
  for (const row of report.rows) {
    const start = Date.parse(row.start);
    groups.set(start, [...(groups.get(start) ?? []), row]);
  }
  const starts = [...groups.keys()].sort((a, b) => a - b);
  const times = starts.flatMap((start, at) => {
    const gap = (starts[at + 1] ?? end) - start;
    const length = Math.max(1, Math.round(gap / step));
    return Array.from({ length }, (_, n) => start + (n * gap) / length);
  });
  /** @param {string} name */
  const sums = (name) => times.map((at) => groups.get(at)?.reduce((sum, row) => sum + row[name], 0) ?? (at > now() ? null : 0));
  const offered = sums("offered");
  /** @param {string} name */
  const shares = (name) => sums(name).map((sum, at) => (offered[at] ? (sum ?? 0) / offered[at] : null));
  return { times, sums, shares };
}

/** @param {{filter: Record<string, string>, interval: string, turn: number}} props */
function Charts({ filter, interval, turn }) {
  const days = (Date.parse(filter.to) - Date.parse(filter.from)) / 86_400_000;
  const step = interval || (days > 366 ? "month" : days > 2 ? "day" : "1h");
  const path = `~/reports/queues?${query({ ...filter, interval: step })}`;
  const { data, error } = useLoad(() => api("GET", path), [path, turn]);
  const lines = useMemo(() => data && overTime(data, (INTERVALS.get(step) ?? 60) * 60_000), [data]);
  if (!lines) return html`<${Problem} error=${error} />`;
  const { times, sums, shares } = lines;
  const volume = [["contacts", "--edge"], ["answered", "--good"], ["abandoned", "--late"]];
  const quality = [["service_level", "--good", "answered_within"], ["abandonment", "--late", "abandoned"]];
  return html`<div class="columns">
    <${Chart} title=${t("chart-volume")} times=${times} text=${count}
      series=${volume.map(([name, colour]) => ({ label: t(`metric-${name}`), colour, values: sums(name) }))} />
    <${Chart} title=${t("chart-quality")} times=${times} text=${percent} most=${1}
      series=${quality.map(([name, colour, part]) => ({ label: t(`metric-${name}`), colour, values: shares(part) }))} />
  </div>`;
}

/** @param {{view?: import("./console-names.js").View, by: string, report: Report, isTimed: boolean}} props */
function ReportTable({ view, by, report, isTimed }) {
  const [offset, turn] = useState(0);
  /** @param {Row} row */
  const channel = (row) => visibleName(row.channel) || channelName(view, row.account);
  /** @type {Record<string, import("./console-ui.js").Column<Row>>} */
  const subjects = {
    queues: { label: t("queue"), cell: (row) => html`<bdi>${row.queue ? queueName(view, row.queue) : t("no-queue")}</bdi>` },
    agents: { label: t("agent"), cell: (row) => html`<bdi>${agentName(row.name, row.agent)}</bdi>` },
    channels: { label: t("channel"), cell: (row) => html`<bdi>${channel(row)}</bdi>` },
  };
  const start = { label: t("time"), cell: (/** @type {Row} */ row) => html`<time>${dateTime(Date.parse(row.start))}</time>` };
  const keys = isTimed ? [start, subjects[by]] : [subjects[by]];
  const metrics = Object.entries(by === "agents" ? OF_AGENTS : OF_CONTACTS);
  /** @type {import("./console-ui.js").Column<Row>[]} */
  const columns = metrics.map(([name, text]) => ({ label: t(`metric-${name}`), number: true, cell: (row) => text(row[name]) }));
  const footer = html`<tfoot><tr><th scope="row" colspan=${keys.length}>${t("total")}</th>
    ${metrics.map(([name, text]) => html`<td class="number" data-total=${name}>${text(report.total[name])}</td>`)}</tr></tfoot>`;
  const of = report.rows.length;
  return html`<${Table} id="report" caption=${t(`by-${by}`)} columns=${[...keys, ...columns]} footer=${footer}
      rows=${report.rows.slice(offset, offset + ROWS)} />
    <${Pager} previous=${offset > 0 && (() => turn(offset - ROWS))} next=${offset + ROWS < of && (() => turn(offset + ROWS))}>
      ${t("rows-of", { from: offset + 1, to: Math.min(offset + ROWS, of), of })}<//>`;
}

/** @param {{route: string}} props */
export function Reports({ route }) {
  const view = useView();
  const subjects = may("read_floor") ? ["queues", "agents", "channels"] : ["queues", "channels"];
  const by = subjects.includes(route) ? route : "queues";
  const today = isoDay(now());
  const first = { from: today, to: today, interval: "", queue: "", channel: "", agent: "" };
  const [{ interval, ...fields }, bind, set] = useFields(first);
  const [turn, refresh] = useState(0);
  const filter = { ...fields, zone };
  const path = `~/reports/${by}?${query({ ...filter, interval })}`;
  const { data, error } = useLoad(() => api("GET", path), [path, turn]);
  const saving = useAction();
  /** @param {string} format */
  const save = (format) => saving.run(async () => {
    download(await (await request("GET", `${path}&format=${format}`)).blob(), `${by}-${data.from.slice(0, 10)}.${format}`);
  });
  return html`<nav class="tabs" aria-label=${t("section-reports")}>${subjects.map((one) => html`<a href=${`#/reports/${one}`}
      aria-current=${one === by ? "page" : undefined}>${t(`by-${one}`)}</a>`)}</nav>
    <section class="card" id="filters">
      <div class="row"><${DateFields} bind=${bind} />
        <label>${t("interval")}<select ...${bind("interval")}><option value="">${t("whole-range")}</option>
          ${[...INTERVALS.keys()].map((one) => html`<option value=${one}>${t(`interval-${one}`)}</option>`)}</select></label>
        <${Filters} view=${view} bind=${bind} /></div>
      <div class="row">
        ${[1, 7, 30].map((days) => html`<button data-days=${days}
          onClick=${() => set({ from: isoDay(now(), days - 1), to: isoDay(now()) })}>
          ${days === 1 ? t("today") : t("last-days", { days })}</button>`)}
        <span class="hint grow">${t("time-zone", { zone })}</span>
        <button id="refresh" onClick=${() => refresh(turn + 1)}>${t("refresh")}</button>
        ${["csv", "xlsx"].map((format) => html`<button data-export=${format} disabled=${!data || saving.busy}
          onClick=${() => save(format)}>${t("export", { format: format.toUpperCase() })}</button>`)}</div>
    </section>
    <${Problem} error=${error ?? saving.error} />
    ${data?.current === false && html`<p class="notice">${t("history-behind")}</p>`}
    ${!error && html`<${Charts} ...${{ filter, interval, turn }} />`}
    ${!data && !error && html`<p class="hint">${t("loading")}</p>`}
    ${data && html`<section class="card">
      <${ReportTable} key=${path} view=${view} by=${by} report=${data} isTimed=${interval !== ""} />
      <p class="hint">${by === "agents" ? t("report-agents-note") : t("report-note")}</p></section>`}`;
}
