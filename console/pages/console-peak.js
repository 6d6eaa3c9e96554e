// Peak: the next hour's forecast, and peak plans with their predicted effect.

import { api, may } from "./console-api.js";
import { clock, count, duration, durationWords, percent, seconds, UNKNOWN } from "./console-format.js";
import { queueName, useView } from "./console-names.js";
import { Problem, submitted, Table, useAction, useFields, useLoad } from "./console-ui.js";
import { html, useEffect, useState } from "./htm-preact.js";
import { visible, visibleName } from "./text.js";
import { t } from "./words.js";

/**
 * @typedef {{low: number, median: number, high: number}} Range
 * @typedef {Record<string, Range|null>} Metrics
 * @typedef {{agents: number, total: Metrics, queues: (Metrics & {name: string})[]}} Variant
 * @typedef {{name: string, per_hour: number, handle_s: number, waiting: number, handled: number, abandoned: number}} Basis
 * @typedef {{current: Variant, proposed: Variant, change: Variant, runs: number, basis: {queues: Basis[]}}} Forecast
 * @typedef {{forecast: Forecast|null, detail: string|null}} Result
 * @typedef {{queue: string, action: string, to?: string, wait_over_ms: number, expected_wait_ms: number, staffed: boolean}} Rule
 * @typedef {{name: string, on: boolean, until_ms: number|null, rules: Rule[]}} Plan
 * @typedef {import("./console-names.js").View} View
 */

const POLL_MS = 500;
const WEEK_S = 7 * 86_400;
const BUSY_RETRIES = 3;
/** `better` is the sign of a change for the better. */
const METRICS = [
  { name: "contacts", text: count, better: 0 },
  { name: "service_level", text: percent, better: 1 },
  { name: "abandonment", text: percent, better: -1 },
  { name: "mean_wait_s", text: seconds, better: -1 },
  { name: "waiting_at_end", text: count, better: -1 },
];
/** @type {Promise<unknown>} */
let running = Promise.resolve();

/** @param {object} body @returns {Promise<Result>} A node runs one forecast at a time, so these take turns. */
function whatIf(body) {
  const ask = async () => {
    for (let tries = 0; ; tries++) {
      try {
        return await api("POST", "~/what-if", body);
      } catch (error) {
        const { type } = /** @type {import("./console-api.js").ApiError} */ (error).problem;
        if (!type?.endsWith("/busy") || tries === BUSY_RETRIES) throw error;
        await new Promise((done) => setTimeout(done, 2000));
      }
    }
  };
  return (running = running.then(ask, ask));
}

/** @param {Range|null} range @param {(value: number) => string} text */
const ranged = (range, text) => (range
  ? html`${text(range.median)}<small class="hint range">${t("range", { low: text(range.low), high: text(range.high) })}</small>`
  : UNKNOWN);

/** @param {{result: Result}} props */
const NoForecast = ({ result }) => html`<p class="notice" data-no-forecast>${t("no-forecast")}
  <small lang="en">${visible(result.detail)}</small></p>`;

/** @param {{view?: View, forecast: Forecast}} props */
function Hour({ view, forecast: { current, basis, runs } }) {
  /** @type {import("./console-ui.js").Column<Variant["queues"][number]>[]} */
  const columns = METRICS.map(({ name, text }) => {
    return { label: t(`metric-${name}`), number: true, cell: (row) => ranged(row[name], text) };
  });
  /** @type {import("./console-ui.js").Column<{name: string}>} */
  const queue = { label: t("queue"), cell: (row) => html`<bdi>${queueName(view, row.name)}</bdi>` };
  /** @type {import("./console-ui.js").Column<Basis>[]} */
  const measured = [
    { label: t("per-hour"), number: true, cell: (row) => count(row.per_hour) },
    { label: t("metric-aht_s"), number: true, cell: (row) => seconds(row.handle_s) },
    { label: t("waiting"), number: true, cell: (row) => count(row.waiting) },
    { label: t("metric-handled"), number: true, cell: (row) => count(row.handled) },
    { label: t("metric-abandoned"), number: true, cell: (row) => count(row.abandoned) },
  ];
  return html`<dl class="tiles" id="forecast">${METRICS.map(({ name, text }) => html`<div><dt>${t(`metric-${name}`)}</dt>
      <dd data-forecast=${name}>${ranged(current.total[name], text)}</dd></div>`)}</dl>
    <p class="hint">${t("forecast-ranges", { runs, agents: current.agents })}</p>
    <details><summary>${t("forecast-details")}</summary>
      <${Table} caption=${t("by-queues")} columns=${[queue, ...columns]} rows=${current.queues} />
      <${Table} caption=${t("forecast-basis")} columns=${[queue, ...measured]} rows=${basis.queues} /></details>`;
}

/** @param {{forecast: Forecast, isOn: boolean}} props `isOn` is the plan's state when the forecast was made. */
function Effect({ forecast: { current, proposed, change }, isOn }) {
  /** @param {(typeof METRICS)[number]} metric */
  const verdict = ({ name, better }) => {
    const range = change.total[name];
    if (!range || !better) return UNKNOWN;
    if (range.low <= 0 && range.high >= 0) return t("effect-unclear");
    if (range.median * better > 0) return html`<b class="good">${t("effect-better")}</b>`;
    return html`<b class="late">${t("effect-worse")}</b>`;
  };
  /** @param {(value: number) => string} text @returns {(value: number) => string} */
  const signed = (text) => (value) => (text(Math.abs(value)) === text(0) ? "" : value < 0 ? "−" : "+") + text(Math.abs(value));
  /** @type {import("./console-ui.js").Column<(typeof METRICS)[number]>[]} */
  const columns = [
    { label: t("metric"), cell: ({ name }) => t(`metric-${name}`) },
    { label: t("effect-now"), number: true, cell: ({ name, text }) => ranged(current.total[name], text) },
    { label: isOn ? t("effect-off") : t("effect-on"), number: true, cell: ({ name, text }) => ranged(proposed.total[name], text) },
    { label: t("effect-change"), number: true, cell: ({ name, text }) => ranged(change.total[name], signed(text)) },
    { label: t("effect-verdict"), cell: verdict },
  ];
  /** @param {{name: string}} metric */
  const attributes = ({ name }) => ({ "data-effect": name });
  return html`<${Table} caption=${t("effect")} ...${{ columns, attributes }} rows=${METRICS} />`;
}

/** @param {{view?: View, plan: Plan, at: number, traffic: object, reload: () => Promise<void>}} props */
function PlanCard({ view, plan, at, traffic, reload }) {
  const [{ amount, unit }, bind] = useFields({ amount: "60", unit: "60" });
  const [preview, setPreview] = useState(/** @type {{result: Result, assumed: string}|undefined} */ (undefined));
  const [previewing, switching] = [useAction(), useAction()];
  const lasts_s = Number(amount) * Number(unit);
  const isValid = Number.isInteger(lasts_s) && lasts_s >= 1 && lasts_s <= WEEK_S;
  // The forecast counts in whole minutes, and ends after an hour.
  const body = { traffic, proposal: { peak_plans: { [plan.name]: plan.on ? 0 : Math.min(60, Math.ceil(lasts_s / 60)) } } };
  const assumed = JSON.stringify(body);
  const predict = () => previewing.run(async () => setPreview({ result: await whatIf(body), assumed }));
  /** @param {string} to @param {object} sent */
  const turn = (to, sent) => switching.run(() => api("POST", `~/peak-plans/${plan.name}/${to}`, sent).then(reload));
  // A prediction for other assumptions, or from before a switch, would mislead.
  useEffect(() => setPreview(undefined), [plan.on]);
  const result = preview?.assumed === assumed ? preview.result : undefined;
  /** @param {Rule} rule */
  const ruleText = (rule) => {
    const values = { queue: queueName(view, rule.queue), wait: durationWords(rule.wait_over_ms), to: queueName(view, rule.to) };
    return html`<li>${t(`rule-${rule.action}`, values)}${" "}
      <span class=${!rule.staffed || rule.expected_wait_ms > rule.wait_over_ms ? "late" : "hint"}>
        ${rule.staffed ? t("expected-wait", { wait: duration(rule.expected_wait_ms) }) : t("expected-wait-unstaffed")}</span></li>`;
  };
  const until = plan.until_ms ?? at;
  return html`<section class="card" data-plan=${plan.name} data-on=${String(plan.on)}>
    <div class="row head"><h2><bdi>${visibleName(plan.name)}</bdi></h2>
      <span class=${plan.on ? "chip active" : "chip"} role="status">${plan.on ? t("plan-on") : t("plan-off")}</span>
      ${plan.on && html`<span data-countdown>${t("plan-expires", { left: duration(until - at), at: clock(until) })}</span>`}</div>
    <ul>${plan.rules.map(ruleText)}</ul>
    <div class="row">
      <label>${t("duration")}<input type="number" min="1" max=${WEEK_S / Number(unit)} ...${bind("amount")} /></label>
      <label>${t("unit")}<select ...${bind("unit")}>
        ${[1, 60, 3600].map((one) => html`<option value=${one}>${t(`unit-${one}`)}</option>`)}</select></label>
      <button data-preview disabled=${previewing.busy || !isValid} onClick=${predict}>
        ${previewing.busy ? t("forecasting") : plan.on ? t("preview-off") : t("preview")}</button>
      ${may("write_roster") && html`<button class="primary" data-switch="on" disabled=${switching.busy || !isValid}
          onClick=${() => turn("on", { lasts_s })}>${plan.on ? t("plan-renew") : t("plan-switch-on")}</button>
        ${plan.on && html`<button class="danger" data-switch="off" disabled=${switching.busy} onClick=${() => turn("off", {})}>
          ${t("plan-switch-off")}</button>`}`}
    </div>
    ${!isValid && html`<p class="late">${t("duration-limits")}</p>`}
    <${Problem} error=${switching.error ?? previewing.error} />
    ${result && (result.forecast ? html`<${Effect} forecast=${result.forecast} isOn=${plan.on} />` : NoForecast({ result }))}
  </section>`;
}

export function Peak() {
  const view = useView();
  const [fields, bind] = useFields(/** @type {Record<string, string>} */ ({ percent: "100", from_minute: "0" }));
  const [traffic, setTraffic] = useState({});
  const plans = useLoad(() => api("GET", "~/peak-plans"), [], POLL_MS);
  /** @type {Plan[]|undefined} */
  const list = plans.data?.plans;
  const active = list?.filter((plan) => plan.on).map((plan) => plan.name).join();
  const hour = useLoad(() => (list ? whatIf({ traffic }) : undefined), [traffic, active]);
  const apply = () => {
    const rates = (view?.queues ?? []).map(({ name }) => [name, fields[`rate ${name}`]]).filter(([, rate]) => rate);
    const per_hour = Object.fromEntries(rates.map(([name, rate]) => [name, Number(rate)]));
    setTraffic({ percent: Number(fields.percent), from_minute: Number(fields.from_minute), per_hour });
  };
  const result = hour.data;
  return html`<section class="card"><h2>${t("next-hour")}</h2>
      <form id="traffic" onSubmit=${submitted(apply)}>
        <div class="row">
          <label>${t("traffic-percent")}<input type="number" required min="0" max="10000" ...${bind("percent")} /></label>
          <label>${t("traffic-from")}<input type="number" required min="0" max="59" ...${bind("from_minute")} /></label>
          <button class="primary">${t("forecast")}</button></div>
        <details><summary>${t("traffic-rates")}</summary><div class="row">${view?.queues.map(({ name }) => html`<label>
          <bdi>${queueName(view, name)}</bdi><input type="number" min="0" ...${bind(`rate ${name}`)} /></label>`)}</div></details>
      </form>
      <${Problem} error=${hour.error} />
      ${!result && !hour.error && !plans.error && html`<p class="hint" role="status">${t("forecasting")}</p>`}
      ${result && (result.forecast ? html`<${Hour} view=${view} forecast=${result.forecast} />` : NoForecast({ result }))}
    </section>
    <${Problem} error=${plans.error} />
    ${list?.length === 0 && html`<p class="card hint">${t("no-plans")}</p>`}
    ${list?.map((plan) => html`<${PlanCard} key=${plan.name} ...${{ view, plan, traffic }} at=${plans.data.at_ms}
      reload=${plans.reload} />`)}`;
}
