// Why a contact went to its agent: the router's explanation, in sentences.

import { api } from "./console-api.js";
import { clock, durationWords, word } from "./console-format.js";
import { agentName, agentNames, queueName } from "./console-names.js";
import { Problem, useAction } from "./console-ui.js";
import { html, useState } from "./htm-preact.js";
import { visibleName } from "./text.js";
import { known, t } from "./words.js";

/**
 * @typedef {Record<string, number>} Terms
 * @typedef {{kind: string, skill?: string, has?: number, needs?: number, by_ms?: number, level?: number, units?: number}} Detail
 * @typedef {{agent: string, name: string, terms: Terms|null, idle_for_ms: number|null, why: Detail[], would_change: Detail[]}} Seat
 * @typedef {{at_ms: number, looked: string, waited_ms: number, queue: string, class: string, step_name: string, overdue: boolean,
 *   chosen: string|null, answer: string|null, candidates: Seat[], candidates_total: number, refused: Seat[],
 *   refused_total: Record<string, number>, contacts_total: number}} Look
 * @typedef {{whole: boolean, looks: Look[], looks_total: number, overtaken_total: number,
 *   overtaken: {at_ms: number, agent: string, name: string, contact: string}[], names: Record<string, string|undefined>}} Story
 * @typedef {import("./console-names.js").View} View
 */

const ROWS = 5;
const TERMS = ["match", "queue", "wait", "idle", "cost", "affinity"];

/** @param {string} id @param {Detail} detail */
function phrase(id, { kind, skill, by_ms, ...numbers }) {
  return known(id) ? t(id, { ...numbers, skill: visibleName(skill), time: durationWords(by_ms ?? 0) }) : visibleName(kind);
}

/** @param {Seat} seat */
function seatText(seat) {
  const { terms } = seat;
  const name = agentName(seat.name, seat.agent);
  const changes = seat.would_change.filter(({ kind }) => kind !== "other").map((one) => phrase(`if-${one.kind}`, one));
  const otherwise = changes.length > 0 && html` <span class="hint">${t("why-if", { changes: changes.join(t("or-join")) })}</span>`;
  if (!terms) {
    const reasons = seat.why.map((one) => phrase(`unable-${one.kind}`, one)).join(t("list-join"));
    return html`<li>${t("why-unable", { name, reasons })}${otherwise}</li>`;
  }
  const parts = TERMS.filter((term) => Math.abs(terms[`${term}_ms`]) >= 1);
  const detail = parts.map((term) => `${t(`term-${term}`)} ${durationWords(terms[`${term}_ms`])}`).join(t("list-join"));
  const values = { name, score: durationWords(terms.score_ms), idle: durationWords(seat.idle_for_ms ?? 0), detail };
  return html`<li>${detail ? t("why-scored-by", values) : t("why-scored", values)}${otherwise}</li>`;
}

/** @param {Look} look @param {string} name The sentence that says what decided. */
function decision(look, name) {
  if (!look.chosen) return t("why-nobody");
  if (look.looked === "person") return t("why-picked", { name });
  if (look.looked === "supervisor") return t("why-assigned", { name });
  if (look.looked === "agent") {
    return look.contacts_total > 1 ? t("why-first", { name, n: look.contacts_total }) : t("why-only-contact", { name });
  }
  const [first, second] = look.candidates;
  if (first?.agent !== look.chosen) return t("why-named", { name });
  if (!second) return t("why-only-agent", { name });
  const values = { name, n: look.candidates_total };
  return first.terms?.score_ms === second.terms?.score_ms ? t("why-idle", values) : t("why-best", values);
}

/** @param {{view?: View, look: Look, names: Story["names"]}} props */
function Decision({ view, look, names }) {
  const seats = [...look.candidates, ...look.refused];
  const chosen = seats.find((seat) => seat.agent === look.chosen);
  const name = look.chosen ? agentName(chosen?.name ?? names[look.chosen], look.chosen) : "";
  const others = Object.values(look.refused_total).reduce((sum, n) => sum + n, look.candidates_total) - seats.length;
  const where = { queue: queueName(view, look.queue), step: visibleName(look.step_name), class: visibleName(look.class) };
  return html`<li>
    <p><b>${decision(look, name)}</b> ${look.answer && word(`offer-${look.answer}`, look.answer)}</p>
    <p class="hint">${clock(look.at_ms)} · ${t("why-where", { ...where, waited: durationWords(look.waited_ms) })}
      ${look.overdue && ` ${t("why-overdue")}`}</p>
    <ul>${seats.map(seatText)}${others > 0 && html`<li>${t("why-others", { n: others })}</li>`}</ul></li>`;
}

/** @param {{view?: View, contact: string}} props Loaded on request, because the node replays its log for it. */
export function Explanation({ view, contact }) {
  const [story, setStory] = useState(/** @type {Story|undefined} */ (undefined));
  const action = useAction();
  const load = () => action.run(async () => {
    /** @type {Story} */
    const found = await api("GET", `~/contacts/${contact}/explanation?rows=${ROWS}`);
    setStory({ ...found, names: await agentNames(found.looks.map((look) => look.chosen)) });
  });
  /** @param {Story["overtaken"][number]} one */
  const overtaking = (one) => html`<li>${clock(one.at_ms)} ·
    ${" "}${t("why-overtaken-by", { id: one.contact, name: agentName(one.name, one.agent) })}</li>`;
  return html`<div class="row"><button id="explain" disabled=${action.busy} onClick=${load}>${t("why")}</button></div>
    <${Problem} error=${action.error} />
    ${story && html`<div id="explanation">
      ${!story.whole && html`<p class="hint">${t("why-partial")}</p>`}
      ${story.looks.length === 0 && html`<p>${t("why-none")}</p>`}
      <ol>${story.looks.map((look) => html`<${Decision} view=${view} look=${look} names=${story.names} />`)}</ol>
      ${story.looks_total > story.looks.length && html`<p>${t("why-more", { n: story.looks_total - story.looks.length })}</p>`}
      ${story.overtaken_total > 0 && html`<p>${t("why-overtaken", { n: story.overtaken_total })}</p>
        <ul>${story.overtaken.map(overtaking)}</ul>`}
      ${story.looks.length > 0 && html`<p class="hint">${t("why-scores")}</p>`}</div>`}`;
}
