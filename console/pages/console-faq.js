// Questions that the AI agent could not answer, and the answers that were added to its FAQ.

import { api, may, now, query, unchanged } from "./console-api.js";
import { dateTime, isoDay, zone } from "./console-format.js";
import { DateFields } from "./console-names.js";
import { Problem, submitted, useAction, useFields, useLoad } from "./console-ui.js";
import { html, useEffect, useRef, useState } from "./htm-preact.js";
import { richText } from "./rich-text.js";
import { fitting, freshId, visible } from "./text.js";
import { t } from "./words.js";

/**
 * @typedef {{count: number, questions: string[], contact: string, last_ms: number}} Group
 * @typedef {{id: string, questions: string[], answer: string, etag?: string}} Entry
 */

const QUESTION_BYTES_MAX = 512;

/** @param {string} text A customer's message as one line of an entry. */
const asQuestion = (text) => fitting(text.replace(/\s+/g, " ").trim(), QUESTION_BYTES_MAX).text.trim();

/** @param {{entry: Entry, saved: () => Promise<void>, close: () => void}} props */
function EntryForm({ entry, saved, close }) {
  const [{ questions, answer }, bind] = useFields({ questions: entry.questions.join("\n"), answer: entry.answer });
  const action = useAction();
  const field = useRef(/** @type {HTMLElement|null} */ (null));
  useEffect(() => field.current?.focus(), []);
  const save = () => action.run(async () => {
    const lines = new Set(questions.split("\n").map(asQuestion).filter(Boolean));
    await api("PUT", `~/faq/${entry.id}`, { questions: [...lines], answer }, unchanged(entry.etag));
    await saved();
    close();
  });
  return html`<form id="faq-form" onSubmit=${submitted(save)}>
    <label>${t("faq-questions")}<textarea required rows="4" ...${bind("questions")}></textarea></label>
    <label>${t("faq-answer")}<textarea required rows="3" ref=${field} ...${bind("answer")}></textarea></label>
    <p class="hint">${t("faq-privacy")}</p>
    <${Problem} error=${action.error} />
    <div class="row"><button class="primary" disabled=${action.busy}>${t("faq-save")}</button>
      <button type="button" onClick=${close}>${t("cancel")}</button></div></form>`;
}

export function Unanswered() {
  const [dates, bind] = useFields({ from: isoDay(now(), 6), to: isoDay(now()) });
  const path = `~/unanswered?${query({ ...dates, zone })}`;
  const asked = useLoad(() => api("GET", path), [path]);
  const faq = useLoad(() => (may("read_policy") ? api("GET", "~/faq") : { entries: [] }), []);
  const [editing, edit] = useState(/** @type {{of: object, entry: Entry}|undefined} */ (undefined));
  const removing = useAction();
  /** @type {Group[]|undefined} */
  const groups = asked.data?.groups;
  /** @type {Entry[]} */
  const entries = faq.data?.entries ?? [];
  const covered = new Set(entries.flatMap((entry) => entry.questions));
  const mayWrite = may("write_policy");
  const form = editing && html`<${EntryForm} entry=${editing.entry} saved=${faq.reload} close=${() => edit(undefined)} />`;
  /** @param {string[]} texts */
  const listed = (texts) => texts.map((text, at) => html`<p dir="auto" class=${at ? "hint" : "lead"}>
    ${visible(text)}</p>`);
  /** @param {Group} group */
  const groupRow = (group) => {
    const questions = group.questions.map(asQuestion);
    const isCovered = questions.some((question) => covered.has(question));
    const add = () => edit({ of: group, entry: { id: `faq-${freshId()}`, questions, answer: "" } });
    return html`<li data-group data-covered=${String(isCovered)}>${listed(group.questions)}
      <div class="row head"><span class="hint">${t("asked-times", { n: group.count, last: dateTime(group.last_ms) })}</span>
        <a class="grow" href=${`#/conversations/${group.contact}`}>${t("read-example")}</a>
        ${isCovered && html`<span class="chip active">${t("faq-added")}</span>`}
        ${mayWrite && !isCovered && editing?.of !== group && html`<button data-answer onClick=${add}>${t("faq-add")}</button>`}
      </div>
      ${editing?.of === group && form}</li>`;
  };
  /** @param {Entry} entry */
  const entryRow = (entry) => {
    const etag = faq.data.etags[entry.id];
    const remove = () =>
      confirm(t("faq-delete-sure")) && removing.run(() => api("DELETE", `~/faq/${entry.id}`, undefined, unchanged(etag)).then(faq.reload));
    return html`<li key=${entry.id} data-entry=${entry.id}>${editing?.of === entry ? form : html`${listed(entry.questions)}
      <blockquote dir="auto">${richText(entry.answer)}</blockquote>
      ${mayWrite && html`<div class="row"><button data-edit onClick=${() => edit({ of: entry, entry: { ...entry, etag } })}>${t("edit")}</button>
        <button class="danger" onClick=${remove}>${t("delete")}</button></div>`}`}</li>`;
  };
  return html`<div class="columns">
    <section class="card"><h2>${t("unanswered")}</h2>
      <div class="row"><${DateFields} bind=${bind} /><button id="refresh" onClick=${asked.reload}>${t("refresh")}</button></div>
      <${Problem} error=${asked.error} />
      ${!mayWrite && html`<p class="hint">${t("faq-read-only")}</p>`}
      ${groups?.length === 0 && html`<p class="hint">${t("no-unanswered")}</p>`}
      <ul class="entries" id="unanswered">${groups?.map(groupRow)}</ul></section>
    <section class="card"><h2>${t("faq-entries")}</h2><p class="hint">${t("faq-note")}</p>
      <${Problem} error=${faq.error ?? removing.error} />
      <ul class="entries" id="faq">${entries.map(entryRow)}</ul></section>
  </div>`;
}
