// Colleagues and queues: agents' names by seat, and the picker for a transfer or an invitation.
//
// The picker's rows keep their order while it is open, so a change of presence never moves another row under Enter.

/// <reference path="../types.d.ts" />
import { html, useEffect } from "./htm-preact.js";
import { act, queueName, update } from "./desk.js";
import { desk, saveDesk, screen, served } from "./desk-context.js";
import { request, session } from "./desk-mail.js";
import { composing, fitting, visibleName } from "./text.js";
import { t } from "./words.js";

/**
 * @typedef {{ seat: string, name: string, presence: string, free: number, ai: boolean }} Agent
 * @typedef {{ name: string, waiting: number, ready: number, free: number }} Queue
 * @typedef {import("./desk-context.js").Choice} Choice
 */

const REFRESH_MS = 2_000;
const SEARCH_AFTER_MS = 150;
const RETRY_MS = 10_000;
/** The most seats that one request may name. */
const SEATS_MAX = 64;
const ROWS_MAX = 50;

/** @type {Map<string, string>} The present agents, by seat. */
const names = new Map();
/** @type {string[]} */
const wanted = [];
/** @typedef {{ seat: string, name: string, until_ms: number }} Former An agent who was removed. */
/** @type {Map<string, Former[]>} */
const former = new Map();
/** @type {Map<string, number>} The log time at which each seat's agents were asked for. */
const askedAt = new Map();

const blank = () => ({
  agents: /** @type {Map<string, Agent>} */ (new Map()),
  queues: /** @type {Queue[]} */ ([]),
  role: "consult",
  state: "loading",
  hasMore: false,
});
let picker = blank();

export const resetPicker = () => void (picker = blank());

/** @param {Record<string, string>} query @returns {Promise<{ agents: Agent[], queues: Queue[], more: boolean, former: Former[] }>} */
async function directory(query) {
  const page = await (await request(`directory?${new URLSearchParams(query)}`)).json();
  for (const agent of page.agents) names.set(agent.seat, agent.name);
  /** @type {Former[]} */
  const removed = page.former;
  for (const seat of query.seats?.split(",") ?? []) former.set(seat, removed.filter((agent) => agent.seat === seat));
  return page;
}

function fetchNames() {
  while (wanted.length) {
    const seats = wanted.splice(0, SEATS_MAX);
    const retry = () => setTimeout(() => seats.forEach((seat) => askedAt.delete(seat)), RETRY_MS);
    directory({ seats: seats.join(",") }).then(update, retry);
  }
}

/** Fetches who has and had a seat, unless that was done after `at`. @param {string} seat @param {number} [at] */
export function lookUp(seat, at = 0) {
  if ((askedAt.get(seat) ?? -1) >= at) return;
  askedAt.set(seat, Math.max(at, desk().now()));
  if (!wanted.includes(seat) && wanted.push(seat) === 1) queueMicrotask(fetchNames);
}

/** @param {string} seat @param {number} [at] @returns {Former | undefined} Who had the seat then, unless they still have it. */
export function formerAgent(seat, at = Infinity) {
  lookUp(seat);
  return former.get(seat)?.find((agent) => at <= agent.until_ms);
}

/**
 * @param {string} seat Hexadecimal.
 * @param {number} [at] Log time; by default the present.
 * @returns {string} The agent's name, or their number until the name is known.
 */
export function agentName(seat, at) {
  return visibleName(formerAgent(seat, at)?.name ?? names.get(seat) ?? "") || t("agent-n", { seat: BigInt(`0x${seat}`).toString() });
}

/** @param {string} [seat] */
export const isOwn = (seat) => seat === session().seat?.replace(/^0+/, "");

/** @param {string} name */
const matches = (name) => name.toLowerCase().includes(screen().search.trim().toLowerCase());

function colleagues() {
  /** @param {Agent} agent */
  const fits = (agent) => !isOwn(agent.seat) && matches(agent.name) && !(agent.ai && screen().open === "invite");
  return [...picker.agents.values()].filter(fits);
}

/** @param {Record<string, string>} query */
async function load(query) {
  const into = picker;
  try {
    const page = await directory(query);
    for (const agent of page.agents) into.agents.set(agent.seat, agent);
    Object.assign(into, { queues: page.queues, state: "loaded", hasMore: query.seats ? into.hasMore : page.more });
  } catch {
    into.state = "failed";
  }
  update();
}

/** @param {string} state @param {string} text */
const pill = (state, text) => html`<small class="pill end" data-state=${state}>${text}</small>`;

/** @param {Agent} agent @returns {Choice} */
function agentChoice(agent) {
  const state = agent.presence === "ready" && agent.free === 0 ? "busy" : agent.presence;
  return {
    text: agent.ai ? `${visibleName(agent.name)} · ${t("ai")}` : visibleName(agent.name),
    group: t("colleagues"),
    detail: pill(state, t(`presence-${state}`)),
    data: { "data-to-seat": agent.seat },
    isUnnumbered: true,
    run: () => (screen().open === "invite" ? act.invite(agent.seat, picker.role) : act.transfer({ seat: agent.seat })),
  };
}

/** @param {string} name @returns {Choice} */
function queueChoice(name) {
  const live = picker.queues.find((queue) => queue.name === name);
  const state = live?.free ? "ready" : live?.ready ? "busy" : "signed_out";
  return {
    text: queueName(name),
    group: t("queues"),
    detail: live && pill(state, t("queue-load", { ready: live.ready, waiting: live.waiting })),
    data: { "data-to-queue": name },
    run: () => act.transfer({ queue: name }),
  };
}

/** @param {{ name: string, transfer?: boolean }[]} queues @returns {Choice[]} The picker's rows that match its search. */
export function targets(queues) {
  const open = queues.filter((queue) => queue.transfer !== false && (matches(queue.name) || matches(queueName(queue.name))));
  return [...open.map((queue) => queueChoice(queue.name)), ...colleagues().slice(0, ROWS_MAX).map(agentChoice)];
}

/** @param {KeyboardEvent} event Enter in the note goes on to the search, and never chooses a row. */
function noteKey(event) {
  if (composing(event) || event.key !== "Enter" || event.shiftKey) return;
  event.preventDefault();
  document.getElementById("search")?.focus();
}

/** @param {{ target: HTMLTextAreaElement }} event */
function wroteNote({ target }) {
  const chat = served();
  if (chat) chat.handover = fitting(target.value).text;
  saveDesk();
}

/** What the picker has besides its search and rows. It keeps the rows up to date. */
export function Picker() {
  const { search, open } = screen();
  useEffect(() => {
    const q = search.trim();
    /** @type {Record<string, string>} */
    const query = q ? { q } : {};
    const refresh = () => {
      const seats = colleagues().slice(0, ROWS_MAX).map((agent) => agent.seat).join(",");
      load(seats && picker.state === "loaded" ? { seats } : query);
    };
    const [first, again] = [setTimeout(() => load(query), q ? SEARCH_AFTER_MS : 0), setInterval(refresh, REFRESH_MS)];
    return () => (clearTimeout(first), clearInterval(again));
  }, [search]);
  /** @param {string} role */
  const roleButton = (role) => html`<button class="quiet" value=${role} aria-pressed=${picker.role === role}
    onClick=${() => ((picker.role = role), update(), document.getElementById("search")?.focus())}>${t(`invite-${role}`)}</button>`;
  const isCut = picker.hasMore || colleagues().length > ROWS_MAX;
  const isEmpty = picker.state === "loaded" && !colleagues().length;
  const status = picker.state === "failed" ? t("directory-failed") : isEmpty ? t("directory-none") : isCut && t("directory-more");
  return html`<div class="picker">
    ${open === "invite" && html`<div class="readers">${roleButton("consult")}${roleButton("conference")}
      <small class="soft">${t("invite-lead")}</small></div>`}
    <label class="handover">${t("transfer-note")}
      <textarea id="transfer-note" rows="2" data-own value=${served()?.handover ?? ""}
        onInput=${wroteNote} onKeyDown=${noteKey}></textarea></label>
    <small class="soft" role="status">${status}</small>
  </div>`;
}
