// Names of queues, channels and agents, and the fields that choose among them.

import { api, query, session } from "./console-api.js";
import { UNKNOWN, word } from "./console-format.js";
import { useFields, useLoad } from "./console-ui.js";
import { html } from "./htm-preact.js";
import { visibleName } from "./text.js";
import { language, t } from "./words.js";

/**
 * @typedef {{within_ms: number, target_percent: number, offered: number, served: number, served_within: number}} ServiceLevel
 * @typedef {{name: string, en?: string, zh?: string, waiting: number, oldest_wait_ms?: number, served?: number, abandoned?: number,
 *   service_level?: ServiceLevel, offered: number, ready: number, free: number}} Queue
 * @typedef {{account: number, name: string|null, kind: string, waiting: number, in_service: number, pending: number,
 *   other: number}} Channel
 * @typedef {{seat: string, name: string, state: string, reason: string|null, used: number, units: number, ai: boolean}} Agent
 * @typedef {{at_ms: number, queues: Queue[], channels: Channel[], states: Record<string, number>, of: number,
 *   agents: Agent[]}} View
 */

const NAME_KEPT_MS = 60_000;
const CHOICES_MAX = 50;
/** @type {Map<string, {name: Promise<string|undefined>, until: number}>} */
const agents = new Map();

/** @param {Record<string, unknown>} filter @returns {Promise<View>} */
export const readLive = (filter) => api("GET", `~/live?${query(filter)}`);

/** The tenant's queues and channels, read once. */
export const useView = () => useLoad(() => readLive({ max: 1 }), []).data;

/** @param {View|undefined} view @param {string|null|undefined} name */
export function queueName(view, name) {
  const queue = view?.queues.find((one) => one.name === name);
  return visibleName((language() === "zh" ? queue?.zh : queue?.en) || name || UNKNOWN);
}

/** @param {View|undefined} view @param {number|string} account */
export function channelName(view, account) {
  const name = view?.channels.find((one) => String(one.account) === String(account))?.name;
  return name ? visibleName(name) : t("account-numbered", { id: String(account) });
}

/** @param {string|null|undefined} name @param {string} seat */
export const agentName = (name, seat) => (name ? visibleName(name) : t("agent-numbered", { id: seat }));

/**
 * @param {(string|null|undefined)[]} seats
 * @returns {Promise<Record<string, string|undefined>>} Names by seat; none for an agent who was removed.
 */
export async function agentNames(seats) {
  /** @param {string} seat */
  const read = async (seat) => {
    const key = `${session.tenant} ${seat}`;
    if ((agents.get(key)?.until ?? 0) <= performance.now()) {
      const name = api("GET", `~/agents/${seat}`).then((agent) => agent.name, () => undefined);
      agents.set(key, { name, until: performance.now() + NAME_KEPT_MS });
    }
    return [seat, await agents.get(key)?.name];
  };
  return Object.fromEntries(await Promise.all([...new Set(seats)].flatMap((seat) => (seat ? [read(seat)] : []))));
}

/**
 * Names the agent of each transcript item: the one who had the seat at that time.
 * @param {{item: string, seat?: string, at_ms: number}[]} items
 * @returns {(seat: string, at_ms: number) => string|undefined}
 */
export function useAuthors(items) {
  const seats = [...new Set(items.flatMap(({ seat }) => seat ?? []))];
  const arrivals = items.filter(({ item }) => item === "assigned" || item === "joined").length;
  const read = async (/** @type {string} */ seat) => [seat, (await api("GET", `~/agents/${seat}/tenures`)).tenures];
  const { data } = useLoad(async () => Object.fromEntries(await Promise.all(seats.map(read))), [seats.join(), arrivals]);
  return (seat, at_ms) => data?.[seat]?.find((/** @type {{until_ms: number|null}} */ one) => at_ms <= (one.until_ms ?? Infinity))?.name;
}

/**
 * Chooses one agent. A large roster gets a search field.
 * @param {{field: {value?: string}, empty: string, usable?: (agent: Agent) => boolean}} props `usable` makes it show states.
 */
export function AgentField({ field, empty, usable }) {
  const [{ find }, bind] = useFields({ find: "" });
  const { data } = useLoad(() => readLive({ q: find.trim(), max: CHOICES_MAX }), [find], usable && 2000);
  const found = data?.agents ?? [];
  const isElsewhere = field.value && !found.some((agent) => agent.seat === field.value);
  const { data: names } = useLoad(() => agentNames([field.value]), [field.value]);
  /** @param {Agent} agent */
  const option = (agent) => html`<option key=${agent.seat} value=${agent.seat} disabled=${usable && !usable(agent)}>
    ${agentName(agent.name, agent.seat)}${usable && ` · ${t(`state-${agent.state}`)} ${agent.used}/${agent.units}`}</option>`;
  const chosen = field.value && html`<option value=${field.value}>${agentName(names?.[field.value], field.value)}</option>`;
  const isLarge = find !== "" || (data?.of ?? 0) > CHOICES_MAX;
  return html`${isLarge && html`<label>${t("find-agent")}<input type="search" maxlength="20" ...${bind("find")} /></label>`}
    <label>${t("agent")}<select ...${field}><option value="">${empty}</option>${isElsewhere && chosen}${found.map(option)}
    </select></label>`;
}

/** @param {{view?: View, field: object, empty: string}} props */
export function QueueField({ view, field, empty }) {
  return html`<label>${t("queue")}<select ...${field}><option value="">${empty}</option>
    ${view?.queues.map(({ name }) => html`<option value=${name}>${queueName(view, name)}</option>`)}</select></label>`;
}

/** @param {{bind: (name: "from"|"to") => object}} props */
export function DateFields({ bind }) {
  return html`<label>${t("from")}<input type="date" min="1970-01-02" ...${bind("from")} /></label>
    <label>${t("to")}<input type="date" min="1970-01-02" ...${bind("to")} /></label>`;
}

/** @param {{view?: View, bind: (name: "queue"|"channel"|"agent") => object}} props The filters that reports and search share. */
export function Filters({ view, bind }) {
  /** @param {Channel} channel */
  const option = ({ account, kind }) => html`<option value=${account}>
    ${channelName(view, account)} · ${word(`kind-${kind}`, kind)}</option>`;
  return html`<${QueueField} view=${view} field=${bind("queue")} empty=${t("all")} />
    <label>${t("channel")}<select ...${bind("channel")}><option value="">${t("all")}</option>${view?.channels.map(option)}
    </select></label>
    <${AgentField} field=${bind("agent")} empty=${t("all")} />`;
}
