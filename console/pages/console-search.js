// Conversations: search of the history, and one past contact with its transcript, findings and routing.

import { api, query } from "./console-api.js";
import { Explanation } from "./console-explain.js";
import { Unanswered } from "./console-faq.js";
import { dateTime, duration, word, zone } from "./console-format.js";
import { agentName, channelName, DateFields, Filters, queueName, useView } from "./console-names.js";
import { Customer, Findings, Transcript } from "./console-transcript.js";
import { Pager, Problem, submitted, useFields, useLoad } from "./console-ui.js";
import { html, useEffect, useRef, useState } from "./htm-preact.js";
import { visible, visibleName } from "./text.js";
import { t } from "./words.js";

/**
 * @typedef {{contact: string, conversation: string, account: string, channel?: string, queue?: string, agent?: string,
 *   agent_name?: string, began_ms: number, requested_ms?: number, assigned_ms?: number, ended_ms?: number, talk_ms: number,
 *   outcome?: string, disposition?: string, snippet?: {n: number, text: string}, segments: {agent: string, agent_name?: string}[],
 *   items?: import("./console-transcript.js").Item[]}} Past
 * @typedef {import("./console-names.js").View} View
 */

const ROWS = 20;
/** A page may come back short; this bounds the requests that fill one. */
const REQUESTS_MAX = 5;
const OUTCOMES = [
  "served", "abandoned_waiting", "abandoned_with_bot", "customer_left", "timed_out", "callback_declined", "callback_not_reached",
  "refused", "failed", "cancelled", "missed", "not_connected", "abandoned_in_menu",
];

/** @param {Past} past */
const outcome = (past) => (past.outcome ? word(`outcome-${past.outcome}`, past.outcome) : t("metric-open"));

/** @param {object} filter @param {string} after @returns {Promise<{contacts: Past[], next?: string, current: boolean}>} */
async function search(filter, after) {
  const found = { contacts: /** @type {Past[]} */ ([]), next: after, current: true };
  for (let asked = 0; asked < REQUESTS_MAX && found.contacts.length < ROWS; asked++) {
    const page = await api("GET", `~/history?${query({ ...filter, zone, after: found.next, max: ROWS - found.contacts.length })}`);
    Object.assign(found, page, { contacts: [...found.contacts, ...page.contacts], next: page.next });
    if (!found.next) break;
  }
  return found;
}

/** @param {{view?: View, id: string, match?: number, turn: unknown}} props */
function Detail({ view, id, match, turn }) {
  const panel = useRef(/** @type {HTMLElement|null} */ (null));
  useEffect(() => panel.current?.focus(), []);
  const { data, error } = useLoad(async () => {
    /** @type {Past} */
    const past = await api("GET", `~/history/${id}`);
    return { past, items: past.items ?? [] };
  }, [id, turn]);
  /** @param {Past} past */
  const facts = (past) => {
    const waitEnded = past.assigned_ms ?? past.ended_ms;
    return [
      [t("channel"), visibleName(past.channel) || channelName(view, past.account)],
      [t("queue"), past.queue && queueName(view, past.queue)],
      [t("agent"), past.agent && agentName(past.agent_name, past.agent)],
      [t("outcome"), outcome(past)],
      [t("wait"), past.requested_ms && waitEnded ? duration(waitEnded - past.requested_ms) : ""],
      [t("talk-time"), past.talk_ms ? duration(past.talk_ms) : ""],
      [t("disposition"), visibleName(past.disposition)],
    ].filter(([, value]) => value);
  };
  return html`<section class="card" id="detail" tabindex="-1" ref=${panel}><h2>${t("contact-numbered", { id })}</h2>
    <${Problem} error=${error} />
    ${data && html`<dl class="facts">
        ${facts(data.past).map(([name, value]) => html`<div><dt>${name}</dt><dd><bdi>${value}</bdi></dd></div>`)}</dl>
      <${Customer} items=${data.items} />
      <${Transcript} view=${view} conversation=${data.past.conversation} items=${data.items} match=${match} />
      <${Findings} items=${data.items} />
      <${Explanation} view=${view} contact=${id} />`}
  </section>`;
}

/** @param {{chosen?: string}} props */
function Search({ chosen }) {
  const view = useView();
  const [fields, bind] = useFields({ q: "", customer: "", from: "", to: "", queue: "", channel: "", agent: "", outcome: "" });
  // Searches are audited, so one is sent on Enter and not on every key.
  const [{ filter, cursors }, ask] = useState({ filter: fields, cursors: [""] });
  const { data, error } = useLoad(() => search(filter, cursors[cursors.length - 1]), [cursors]);
  /** @param {Past} past */
  const result = (past) => {
    const about = [past.queue && queueName(view, past.queue), past.agent && agentName(past.agent_name, past.agent), outcome(past)];
    return html`<li key=${past.contact}><button data-contact=${past.contact} aria-current=${String(past.contact === chosen)}
      onClick=${() => (location.hash = `#/conversations/${past.contact}`)}>
      <span class="by"><b>${t("contact-numbered", { id: past.contact })}</b><time>${dateTime(past.began_ms)}</time></span>
      <span class="hint">${about.filter(Boolean).map((part, at) => html`${at > 0 && " · "}<bdi>${part}</bdi>`)}</span>
      ${past.snippet && html`<span dir="auto">${visible(past.snippet.text)}</span>`}</button></li>`;
  };
  const next = data?.next;
  const match = data?.contacts.find((past) => past.contact === chosen)?.snippet?.n;
  return html`<form class="card" role="search" onSubmit=${submitted(() => ask({ filter: fields, cursors: [""] }))}>
      <div class="row"><label class="grow">${t("search-words")}<input id="search" type="search" ...${bind("q")} /></label>
        <label>${t("search-customer")}<input type="search" ...${bind("customer")} /></label>
        <button class="primary">${t("search")}</button></div>
      <div class="row"><${DateFields} bind=${bind} /><${Filters} view=${view} bind=${bind} />
        <label>${t("outcome")}<select ...${bind("outcome")}><option value="">${t("all")}</option>
          ${OUTCOMES.map((one) => html`<option value=${one}>${t(`outcome-${one}`)}</option>`)}</select></label></div>
    </form>
    <${Problem} error=${error} />
    ${data?.current === false && html`<p class="notice">${t("history-behind")}</p>`}
    <div class="columns wide-last">
      <section class="card" id="results" data-for=${data && filter.q}><h2>${t("results")}</h2>
        ${!data && !error && html`<p class="hint">${t("loading")}</p>`}
        ${data?.contacts.length === 0 && html`<p class="hint" role="status">${next ? t("no-results-yet") : t("no-results")}</p>`}
        <ul class="results">${data?.contacts.map(result)}</ul>
        <${Pager} previous=${cursors.length > 1 && (() => ask({ filter, cursors: cursors.slice(0, -1) }))}
          next=${next && (() => ask({ filter, cursors: [...cursors, next] }))} /></section>
      ${chosen && html`<${Detail} key=${chosen} view=${view} id=${chosen} match=${match} turn=${filter} />`}
    </div>`;
}

/** @param {{route: string}} props `route` is a contact's number, or `unanswered`. */
export function Conversations({ route }) {
  const isFaq = route === "unanswered";
  return html`<nav class="tabs" aria-label=${t("section-conversations")}>
      <a href="#/conversations" aria-current=${isFaq ? undefined : "page"}>${t("search")}</a>
      <a href="#/conversations/unanswered" aria-current=${isFaq ? "page" : undefined}>${t("unanswered")}</a></nav>
    ${isFaq ? html`<${Unanswered} />` : html`<${Search} chosen=${/^\d+$/.test(route) ? route : undefined} />`}`;
}
