// Live: queues, channels, agents and open contacts. The node filters and pages the long lists.

import { api, may, query } from "./console-api.js";
import { count, duration, percent, UNKNOWN, word } from "./console-format.js";
import { agentName, agentNames, channelName, queueName, readLive } from "./console-names.js";
import { Pager, Problem, Table, useAction, useFields, useLoad } from "./console-ui.js";
import { agentOf, KEPT, stageOf, Watch } from "./console-watch.js";
import { html, useRef, useState } from "./htm-preact.js";
import { t } from "./words.js";

/**
 * @typedef {import("./console-names.js").View} View
 * @typedef {import("./console-names.js").Agent} Agent
 * @typedef {import("./console-names.js").Queue} Queue
 * @typedef {import("./console-names.js").Channel} Channel
 * @typedef {import("./console-watch.js").Contact} Contact
 */

const POLL_MS = 400;
const CONTACTS_POLL_MS = 700;
const ROWS = 20;
/** A filtered page may come back short; this bounds the requests that fill one. */
const REQUESTS_MAX = 8;
const AGENT_STATES = ["ready", "busy", "wrap_up", "paused", "not_responding", "signed_out"];
const CONTACT_STATES = ["in_service", "waiting", "offered", ...KEPT, "bot", "callback", "manual", "unanswerable"];

/** @param {{view: View}} props */
function Totals({ view }) {
  const waits = view.queues.flatMap((queue) => queue.oldest_wait_ms ?? []);
  /** @param {"offered"|"served_within"} field */
  const level = (field) => view.queues.reduce((sum, queue) => sum + (queue.service_level?.[field] ?? 0), 0);
  const totals = [
    ["waiting", count(view.queues.reduce((sum, queue) => sum + queue.waiting, 0))],
    ["longest-wait", waits.length ? duration(Math.max(...waits)) : UNKNOWN],
    ["in-service", count(view.channels.reduce((sum, channel) => sum + channel.in_service, 0))],
    ["pending", count(view.channels.reduce((sum, channel) => sum + channel.pending, 0))],
    ["agents-ready", count(view.states.ready)],
    ["level-hour", level("offered") ? percent(level("served_within") / level("offered")) : UNKNOWN],
  ];
  return html`<dl class="tiles">
    ${totals.map(([name, value]) => html`<div class="card"><dt>${t(name)}</dt><dd data-figure=${name}>${value}</dd></div>`)}</dl>`;
}

/** @param {Queue} queue */
function serviceLevel({ service_level: level }) {
  if (!level?.offered) return UNKNOWN;
  const share = level.served_within / level.offered;
  const target = t("level-target", { percent: level.target_percent, seconds: level.within_ms / 1000 });
  return html`<span class=${share * 100 >= level.target_percent ? "good" : "late"} title=${target}>${percent(share)}</span>`;
}

/** @param {{view: View}} props */
function Queues({ view }) {
  /** @type {import("./console-ui.js").Column<Queue>[]} */
  const columns = [
    { label: t("queue"), cell: (queue) => html`<bdi>${queueName(view, queue.name)}</bdi>` },
    { label: t("waiting"), number: true, cell: (queue) => count(queue.waiting) },
    { label: t("longest-wait"), number: true, cell: (queue) => duration(queue.oldest_wait_ms) },
    { label: t("agents-free"), number: true, cell: (queue) => `${count(queue.free)} / ${count(queue.ready)}` },
    { label: t("metric-service_level"), number: true, cell: serviceLevel },
    { label: t("answered-hour"), number: true, cell: (queue) => count(queue.service_level?.served) },
    { label: t("completed"), number: true, cell: (queue) => count(queue.served) },
    { label: t("metric-abandoned"), number: true, cell: (queue) => count(queue.abandoned) },
  ];
  /** @param {Queue} queue */
  const attributes = (queue) => ({ key: queue.name, "data-queue": queue.name });
  return html`<section class="card">
    <${Table} caption=${t("queues")} ...${{ columns, attributes }} rows=${view.queues} /></section>`;
}

/** @param {{view: View}} props */
function Channels({ view }) {
  /** @type {import("./console-ui.js").Column<Channel>[]} */
  const columns = [
    { label: t("channel"), cell: (channel) => html`<bdi>${channelName(view, channel.account)}</bdi>` },
    { label: t("kind"), cell: ({ kind }) => word(`kind-${kind}`, kind) },
    { label: t("waiting"), number: true, cell: (channel) => count(channel.waiting) },
    { label: t("in-service"), number: true, cell: (channel) => count(channel.in_service) },
    { label: t("pending"), number: true, cell: (channel) => count(channel.pending) },
    { label: t("other-open"), number: true, cell: (channel) => count(channel.other) },
  ];
  return html`<section class="card"><${Table} id="channels" caption=${t("channels")} columns=${columns} rows=${view.channels} />
    </section>`;
}

/** @param {{view: View, bind: Function, offset: number, turn: Function, show: Function}} props */
function Agents({ view, bind, offset, turn, show }) {
  const change = useAction();
  /** @param {Agent} agent @param {string} act */
  const command = (agent, act) => {
    if (act === "sign_out" && agent.used > 0 && !confirm(t("sign-out-busy", { name: agentName(agent.name, agent.seat) }))) return;
    change.run(() => api("POST", `~/seats/${agent.seat}/commands`, act === "pause" ? { act, reason: "supervisor" } : { act }));
  };
  /** @param {Agent} agent */
  const buttons = (agent) => {
    if (agent.ai || agent.state === "signed_out") return null;
    const acts = [["paused", "not_responding"].includes(agent.state) ? "ready" : "pause", "sign_out"];
    return html`<div class="buttons">
      ${acts.map((act) => html`<button key=${act} data-act=${act} onClick=${() => command(agent, act)}>
        ${t(`act-${act}`)}</button>`)}
    </div>`;
  };
  /** @param {Agent} agent */
  const load = (agent) => (agent.used === 0 ? `0 / ${agent.units}` : html`<button data-load title=${t("show-contacts")}
    onClick=${() => show(agent)}>${agent.used} / ${agent.units}</button>`);
  /** @type {import("./console-ui.js").Column<Agent>[]} */
  const columns = [
    { label: t("agent"), cell: ({ name, seat, ai }) => html`<bdi>${agentName(name, seat)}</bdi>
      ${ai && html` <span class="chip">${t("ai")}</span>`}` },
    { label: t("state"), cell: ({ state, reason }) => html`<span class=${`state ${state}`}>${t(`state-${state}`)}</span>
      ${reason && html` <bdi class="hint">${word(`pause-${reason}`, reason)}</bdi>`}` },
    { label: t("load"), number: true, cell: load },
    ...(may("act_at_any_seat") ? [{ label: t("change-state"), cell: buttons }] : []),
  ];
  /** @param {Agent} agent */
  const attributes = (agent) => ({ key: agent.seat, "data-agent": agent.seat, "data-state": agent.state });
  return html`<section class="card" id="agents"><h2>${t("agents")}</h2>
    <div class="row">
      <label class="grow">${t("find-agent")}<input type="search" maxlength="20" ...${bind("q")} /></label>
      <label>${t("state")}<select ...${bind("state")}><option value="">${t("all")}</option>
        ${AGENT_STATES.map((state) => html`<option value=${state}>${t(`state-${state}`)}</option>`)}</select></label>
    </div>
    <p class="states">${AGENT_STATES.map((state) => html`<span class=${`state ${state}`}>
      ${t(`state-${state}`)} <b>${count(view.states[state])}</b></span>`)}</p>
    <${Problem} error=${change.error} />
    <${Table} caption=${t("agents")} ...${{ columns, attributes }} rows=${view.agents} />
    <${Pager} previous=${offset > 0 && (() => turn(offset - ROWS))} next=${offset + ROWS < view.of && (() => turn(offset + ROWS))}>
      ${t("rows-of", { from: Math.min(offset + 1, view.of), to: Math.min(offset + ROWS, view.of), of: view.of })}<//>
  </section>`;
}

/**
 * @param {string} state
 * @param {string} after
 * @returns {Promise<{contacts: Contact[], next?: string}>}
 */
async function pageOfContacts(state, after) {
  const contacts = [];
  // The API counts kept contacts as in service or waiting; their `status` tells them apart.
  const filter = KEPT.includes(state) ? { status: state } : { state, status: { in_service: "active", waiting: "waiting" }[state] ?? "" };
  let next = after;
  for (let asked = 0; asked < REQUESTS_MAX && contacts.length < ROWS; asked++) {
    const page = await api("GET", `~/contacts?${query({ ...filter, after: next, max: ROWS - contacts.length })}`);
    contacts.push(...page.contacts);
    next = page.next;
    if (!next) break;
  }
  return { contacts, next };
}

/** @param {string} seat @returns {Promise<{contacts: Contact[], next?: string}>} */
async function contactsOf(seat) {
  const { offers, claims } = await api("GET", `~/seats/${seat}`);
  const open = [...offers, ...claims].filter((one) => !one.wrap_up_until_ms);
  // One may end between the two requests.
  const read = await Promise.allSettled(open.map((one) => api("GET", `~/contacts/${one.contact}`)));
  return { contacts: read.flatMap((one) => (one.status === "fulfilled" ? [one.value] : [])) };
}

/** @param {{view: View, agent?: Agent, showAll: () => void, watch: (contact: Contact) => void}} props */
function Contacts({ view, agent, showAll, watch }) {
  const [{ state }, bind] = useFields({ state: "" });
  const [paged, setPaged] = useState({ state, cursors: [""] });
  const cursors = paged.state === state ? paged.cursors : [""];
  const after = cursors[cursors.length - 1];
  const { data, error } = useLoad(async () => {
    const page = await (agent ? contactsOf(agent.seat) : pageOfContacts(state, after));
    return { ...page, names: await agentNames(page.contacts.map(agentOf)) };
  }, [state, after, agent?.seat], CONTACTS_POLL_MS);
  /** @param {Contact} contact */
  const button = (contact) => html`<button data-watch=${contact.contact} onClick=${() => watch(contact)}>${t("watch")}</button>`;
  /** @param {Contact} contact */
  const since = (contact) => (contact.state === "in_service" ? contact.assigned_at_ms : contact.waiting_since_ms);
  /** @param {string|undefined} seat */
  const name = (seat) => (seat ? html`<bdi>${agentName(data?.names[seat], seat)}</bdi>` : UNKNOWN);
  /** @type {import("./console-ui.js").Column<Contact>[]} */
  const columns = [
    { label: t("contact"), cell: ({ contact, account }) => html`${contact} <bdi class="hint">${channelName(view, account)}</bdi>` },
    { label: t("queue"), cell: (contact) => html`<bdi>${queueName(view, contact.queue)}</bdi>` },
    { label: t("state"), cell: (contact) => html`${word(`stage-${stageOf(contact)}`, contact.state)}
      ${contact.overdue && html` <span class="late">${t("overdue")}</span>`}` },
    { label: t("agent"), cell: (contact) => name(agentOf(contact)) },
    { label: t("elapsed"), number: true, cell: (contact) => duration(view.at_ms - (since(contact) ?? contact.began_at_ms)) },
    ...(may("read_transcripts") ? [{ label: t("actions"), cell: button }] : []),
  ];
  /** @param {Contact} contact */
  const attributes = (contact) => ({ key: contact.contact, "data-state": stageOf(contact) });
  const next = data?.next;
  const filter = agent
    ? html`<span class="grow">${t("contacts-of", { name: agentName(agent.name, agent.seat) })}</span>
      <button onClick=${showAll}>${t("show-all")}</button>`
    : html`<label>${t("state")}<select ...${bind("state")}><option value="">${t("all")}</option>
      ${CONTACT_STATES.map((one) => html`<option value=${one}>${t(`stage-${one}`)}</option>`)}</select></label>`;
  return html`<section class="card" id="contacts"><h2>${t("open-contacts")}</h2><div class="row">${filter}</div>
    <${Problem} error=${error} />
    <${Table} caption=${t("open-contacts")} ...${{ columns, attributes }} rows=${data?.contacts} />
    ${!agent && html`<${Pager} previous=${cursors.length > 1 && (() => setPaged({ state, cursors: cursors.slice(0, -1) }))}
      next=${next && (() => setPaged({ state, cursors: [...cursors, next] }))} />`}
  </section>`;
}

export function Live() {
  const [filter, bind] = useFields({ q: "", state: "" });
  const [paged, setPaged] = useState({ filter, offset: 0 });
  const [agent, show] = useState(/** @type {Agent|undefined} */ (undefined));
  const [watched, watch] = useState(/** @type {Contact|undefined} */ (undefined));
  const offset = paged.filter.q === filter.q && paged.filter.state === filter.state ? paged.offset : 0;
  const asked = { q: filter.q.trim(), state: filter.state, offset, max: ROWS };
  const { data, error } = useLoad(() => readLive(asked), Object.values(asked), POLL_MS);
  // The last view stays while another page of agents loads, so that the search field keeps its focus.
  const last = useRef(data);
  const view = (last.current = data ?? last.current);
  if (!view) return error ? html`<${Problem} error=${error} />` : html`<p class="hint">${t("loading")}</p>`;
  return html`<${Problem} error=${error} />
    <div class=${watched ? "live watching" : "live"}>
      <div class=${error ? "overview stale" : "overview"}>
        <${Totals} view=${view} />
        <div class="columns wide-first"><${Queues} view=${view} /><${Channels} view=${view} /></div>
        <div class="columns">
          <${Contacts} view=${view} agent=${agent} showAll=${() => show(undefined)} watch=${watch} />
          <${Agents} ...${{ view, bind, offset, show }} turn=${(/** @type {number} */ to) => setPaged({ filter, offset: to })} />
        </div>
      </div>
      ${watched && html`<${Watch} key=${watched.contact} view=${view} watched=${watched} close=${() => watch(undefined)} />`}
    </div>`;
}
