// The survey form: questions about a contact that has ended. The chat page loads it with the first survey.

/// <reference path="../types.d.ts" />
import { html } from "./htm-preact.js";
import { t } from "./words.js";

/** @typedef {{ n: number, kind: string, contact: unknown, asks: string[], question?: string, value?: number }} Item */

/** @type {Record<string, number[]>} */
const VALUES = { solved: [1, 0], satisfied: [1, 2, 3, 4, 5], recommends: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10] };

/**
 * The last answer to each question counts.
 * @param {Item} said @param {Item[]} items @param {(path: string, body: object) => void} say
 */
export function survey({ n, contact, asks }, items, say) {
  /** @param {string} question */
  const ask = (question) => {
    const last = items.findLast((one) => one.kind === "answer" && one.contact === contact && one.question === question)?.value;
    /** @param {number} value */
    const choice = (value) => html`<button class="plain" data-value=${value} aria-pressed=${last === value}
      style=${last === value ? { fontWeight: 700, textDecoration: "underline" } : {}}
      onClick=${() => say("answer", { contact, question, value })}>
      ${question === "solved" ? t(value ? "solved-yes" : "solved-no") : value}</button>`;
    return html`<fieldset style=${{ border: 0, margin: "0 0 .5rem", padding: 0 }} data-question=${question}>
      <legend>${t(`survey-${question}`)}</legend>${VALUES[question].map(choice)}</fieldset>`;
  };
  return html`<li class="survey" data-n=${n} data-kind="survey">${asks.filter((question) => VALUES[question]).map(ask)}</li>`;
}
