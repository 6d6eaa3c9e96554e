// What Settings only shows: the health of channel accounts, the status of the node and its cluster, and the audit log.

/// <reference path="../types.d.ts" />
import { html, useState } from "./htm-preact.js";
import { api } from "./console-api.js";
import { Problem, Table, useLoad } from "./console-ui.js";
import { column } from "./console-settings-forms.js";
import { t, timeText } from "./console-settings-words.js";

/** @typedef {import("./console-settings-forms.js").Json} Json */

const REFRESH_MS = 5000;
const AUDIT_PAGE = 50;
const NODE_ROLES = ["leader", "follower", "candidate", "learner", "gateway"];
const OUTCOMES = ["asked", "done", "refused", "failed"];

/** @param {unknown[]} parts */
const dotted = (...parts) => parts.filter(Boolean).join(" · ");

/** @param {boolean} good @param {string} text */
const health = (good, text) => html`<b class=${good ? "good" : "bad"}>${text}</b>`;

export function Channels() {
  const { data, error } = useLoad(() => api("GET", "~/channels"), [], REFRESH_MS);
  const columns = [
    column(t("name"), (row) => row.name),
    column(t("account"), (row) => row.account),
    column(t("channel"), (row) => (["web", "email", "voice", "api"].includes(row.kind) ? t(`kind-${row.kind}`) : row.kind)),
    column(t("state"), (row) => (row.state ? health(row.state === "ok", t(`health-${row.state}`)) : t("unmonitored"))),
    column(t("last-error"), ({ last_error: last }) =>
      last && html`${last.message}<div class="hint">${timeText(last.at_s * 1000)}</div>`),
  ];
  return html`<${Problem} error=${error} />
    ${data && html`<${Table} caption=${t("accounts")} columns=${columns} rows=${data.channels} />`}`;
}

/** @param {{part: Json, title: string}} props */
function Cell({ part: { cell, cluster }, title }) {
  const faults = [cell.broken, cell.log_failure, cluster?.failure, cluster?.unfit, ...(cell.scrubbed?.damaged ?? [])]
    .filter(Boolean)
    .map((one) => health(false, typeof one === "string" ? one : JSON.stringify(one)));
  const columns = [
    column(t("node"), (row) => html`<code>${row.node}</code>`),
    column(t("role"), (row) => (NODE_ROLES.includes(row.role) ? t(`member-${row.role}`) : row.role)),
    column(t("state"), (row) => health(row.ready, row.ready ? t("ready") : t("not-ready"))),
    column(t("applied"), (row) => row.applied),
    column(t("version"), (row) => row.release),
    column(t("last-heard"), (row) => row.silent_ms !== null && t("ms-ago", { ms: row.silent_ms })),
  ];
  return html`<div class="card editor">
    <h2>${title}</h2>
    <dl>
      <dt>${t("committed")}</dt><dd>${cell.committed}</dd>
      <dt>${t("applied")}</dt><dd>${cell.applied}</dd>
      <dt>${t("disks")}</dt><dd>${cell.acknowledged_on_disks}</dd>
      <dt>${t("faults")}</dt>
      <dd>${faults.length > 0 ? faults : t("none")}</dd>
    </dl>
    ${cluster && !cluster.leader && html`<p>${health(false, t("no-leader"))}</p>`}
    ${cluster ? html`<${Table} caption=${t("nodes")} columns=${columns} rows=${cluster.nodes} />`
      : html`<p id="alone">${t("alone")}</p>`}
  </div>`;
}

export function Status() {
  const { data, error } = useLoad(() => api("GET", "v1/status"), [], REFRESH_MS);
  if (!data) return html`<${Problem} error=${error} />`;
  const minutes = Math.floor(data.uptime_s / 60);
  const state = data.draining ? t("draining") : data.ready ? t("ready") : t("not-ready");
  /** @type {Json[]} */
  const cells = data.cells ?? [data];
  return html`<${Problem} error=${error} />
    <div class="card editor">
      <h2>${t("this-node")}</h2>
      <dl>
        <dt>${t("name")}</dt><dd>${data.node}</dd>
        <dt>${t("state")}</dt><dd id="node-state">${health(data.ready && !data.draining, state)}</dd>
        <dt>${t("version")}</dt><dd>${data.version}</dd>
        <dt>${t("uptime")}</dt><dd>${t("hours-minutes", { hours: Math.floor(minutes / 60), minutes: minutes % 60 })}</dd>
      </dl>
    </div>
    ${cells.map((part, at) => html`<${Cell} part=${part} title=${data.cells ? t("cell", { number: at + 1 }) : t("cluster")} />`)}`;
}

/** The actions among the records up to `newest`, newest first, each with its outcome. @param {number | undefined} newest */
async function readAudit(newest) {
  const top = newest ?? Number.parseInt((await api("GET", "v1/audit?limit=1")).head, 10);
  const after = Math.max(0, top - AUDIT_PAGE);
  // An outcome is a later record, which may be on the next page.
  /** @type {{records: Json[]}} */
  const { records } = await api("GET", `v1/audit?after=${after}&limit=${4 * AUDIT_PAGE}`);
  const outcomes = new Map(records.map((record) => [record.of, record]));
  const actions = records.filter((record) => record.of === null && record.n <= top);
  return { after, rows: actions.map((record) => ({ ...record, result: outcomes.get(record.n) ?? record })).reverse() };
}

export function Audit() {
  const [tops, setTops] = useState(/** @type {number[]} */ ([]));
  const { data, error, reload } = useLoad(() => readAudit(tops.at(-1)), [tops]);
  if (!data) return html`<${Problem} error=${error} />`;
  /** @param {Json} record */
  const outcomeText = ({ outcome, details }) =>
    dotted(OUTCOMES.includes(outcome) ? t(`outcome-${outcome}`) : outcome, details?.status);
  const columns = [
    column(t("record"), (row) => html`<span data-record=${row.n}>${row.n}</span>`),
    column(t("time"), (row) => timeText(row.at_ms)),
    column(t("who"), ({ actor }) => html`<bdi>${actor.name}</bdi><div class="hint">${dotted(actor.role, actor.from)}</div>`),
    column(t("action"), (row) => html`<code>${row.action}</code><div class="hint">${row.details?.path}</div>`),
    column(t("outcome"), (row) => outcomeText(row.result)),
  ];
  return html`<p class="hint">${t("audit-lead")}</p>
    <${Problem} error=${error} />
    <div class="actions">
      <button id="newer" onClick=${() => (tops.length > 0 ? setTops(tops.slice(0, -1)) : reload())}>${t("newer")}</button>
      <button id="older" disabled=${data.after === 0} onClick=${() => setTops([...tops, data.after])}>${t("older")}</button>
    </div>
    <${Table} caption=${t("tab-audit")} columns=${columns} rows=${data.rows} />`;
}
