// Prepared answers: canned replies for agents, and FAQ entries for AI agents.

/// <reference path="../types.d.ts" />
import { html, useState } from "./htm-preact.js";
import { api, unchanged } from "./console-api.js";
import { Problem, Table, useAction, useLoad } from "./console-ui.js";
import { Confirm, EditButton, Editor, Failure, Field, Refusal } from "./console-settings-forms.js";
import { actionColumn, binder, column, usePages } from "./console-settings-forms.js";
import { t } from "./console-settings-words.js";

/** @typedef {import("./console-settings-forms.js").Json} Json */
/**
 * @typedef {object} Kind
 * @property {string} id Its route and its words.
 * @property {string} list The list's key in the API's answer.
 * @property {(row: Json) => string[]} cells A row's heading and text.
 * @property {(row: Json) => Json} draftOf
 * @property {(draft: Json) => Json} bodyOf
 * @property {(bind: ReturnType<typeof binder>) => unknown} fields
 */

const QUESTIONS_MAX = 20;

/** @type {Kind} */
const REPLIES = {
  id: "replies",
  list: "replies",
  cells: (row) => [row.title, row.text],
  draftOf: (row) => row,
  bodyOf: ({ title, text }) => ({ title, text }),
  fields: (bind) => html`<${Field} label=${t("heading-replies")} required bytes=${128} ...${bind("title")} />
    <${Field} label=${t("text-replies")} required rows=${5} bytes=${4096} ...${bind("text")}
      hint=${t("variables", { customer: "{{customer}}", agent: "{{agent}}", attribute: "{{order}}" })} />`,
};

/** @type {Kind} */
const FAQ = {
  id: "faq",
  list: "entries",
  cells: (row) => [row.questions.join("\n"), row.answer],
  draftOf: (row) => ({ ...row, questions: row.questions?.join("\n") }),
  bodyOf(draft) {
    const questions = String(draft.questions).split("\n").map((line) => line.trim()).filter(Boolean);
    if (questions.length === 0 || questions.length > QUESTIONS_MAX) throw new Refusal("questions-hint");
    return { questions, answer: draft.answer };
  },
  fields: (bind) => html`<${Field} label=${t("heading-faq")} hint=${t("questions-hint")} required rows=${4}
    ...${bind("questions")} />
    <${Field} label=${t("text-faq")} required rows=${5} ...${bind("answer")} />`,
};

const newId = () => Array.from(crypto.getRandomValues(new Uint8Array(6)), (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {{kind: Kind, writable: boolean}} props */
function Answers({ kind, writable }) {
  const { data, error, reload } = useLoad(() => api("GET", `~/${kind.id}`), []);
  const [draft, setDraft] = useState(/** @type {Json} */ (null));
  const action = useAction();
  /** @type {Json[]} */
  const all = data?.[kind.list] ?? [];
  const sorted = all.toSorted((one, other) => kind.cells(one)[0].localeCompare(kind.cells(other)[0]));
  const pages = usePages(kind.id, sorted, (row) => kind.cells(row).join(" "));
  if (!data) return html`<${Problem} error=${error} />`;
  if (draft) {
    const save = async () => api("PUT", `~/${kind.id}/${draft.id}`, kind.bodyOf(draft), unchanged(data.etags[draft.id])).then(reload);
    const title = all.some((row) => row.id === draft.id) ? t("edit") : t(`add-${kind.id}`);
    return html`<${Editor} title=${title} save=${save} close=${() => setDraft(null)}>${kind.fields(binder(draft, setDraft))}<//>`;
  }
  const columns = [t(`heading-${kind.id}`), t(`text-${kind.id}`)].map((label, at) =>
    column(label, (row) => html`<bdi class="lines">${kind.cells(row)[at]}</bdi>`),
  );
  const buttons = actionColumn((row) => html`<${EditButton} id=${row.id} writable open=${() => setDraft(kind.draftOf(row))} />
    <${Confirm} data-remove=${row.id} label=${t("remove")} question=${t("ask-remove-entry")}
      act=${() => action.run(() => api("DELETE", `~/${kind.id}/${row.id}`, undefined, unchanged(data.etags[row.id])).then(reload))} />`);
  return html`<p class="hint">${t(`about-${kind.id}`)}</p>
    <div class="bar">
      ${pages.search}
      ${writable && html`<button class="primary" id="add"
        onClick=${() => setDraft({ id: newId() })}>${t(`add-${kind.id}`)}</button>`}
    </div>
    <${Failure} error=${action.error ?? error} />
    <${Table} caption=${t(`tab-${kind.id}`)} columns=${writable ? [...columns, buttons] : columns} rows=${pages.rows} />
    ${pages.pager}`;
}

/** @param {{writable: boolean}} props */
export const Replies = ({ writable }) => html`<${Answers} kind=${REPLIES} writable=${writable} />`;

/** @param {{writable: boolean}} props */
export const Faq = ({ writable }) => html`<${Answers} kind=${FAQ} writable=${writable} />`;
