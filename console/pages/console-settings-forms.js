// The parts that the Settings forms share: fields, the editor around them, confirmation, paging and copying.

/// <reference path="../types.d.ts" />
import { html, useEffect, useRef, useState } from "./htm-preact.js";
import { Problem, useAction } from "./console-ui.js";
import { t } from "./console-settings-words.js";

/** @typedef {any} Json A document of the API. */
/** @typedef {Event & {currentTarget: HTMLInputElement}} FieldEvent */
/** @typedef {{line: number, field: string, problem: string, remedy: string}} Fault */

const PAGE_ROWS = 25;

/** A refusal that the page words itself. The message is a key, so that it follows a change of language. */
export class Refusal extends Error {
  /** @param {string} key @param {Record<string, string | number>} [args] @param {Fault[]} [faults] */
  constructor(key, args = {}, faults = []) {
    super(key);
    this.args = args;
    this.faults = faults;
  }
}

/**
 * Why an action failed. With `onLine`, each fault leads to its line.
 * @param {{error: Json, onLine?: (line: number) => void}} props
 */
export function Failure({ error, onLine }) {
  if (!error) return null;
  if (!(error instanceof Refusal)) return html`<${Problem} error=${error} />`;
  /** @param {Fault} fault */
  const row = ({ line, field, problem, remedy }) => html`<li>
    ${onLine && line > 0 && html`<button type="button" data-line=${line}
      onClick=${() => onLine(line)}>${t("line", { line })}</button>`}
    <code>${field}</code> <span lang="en">${[problem, remedy].filter(Boolean).join("; ")}</span>
  </li>`;
  return html`<div class="faults" role="alert">
    <p>${t(error.message, error.args)}</p>
    ${error.faults.length > 0 && html`<ul>${error.faults.map(row)}</ul>`}
  </div>`;
}

/**
 * A labelled input; a select with `options`, a text area with `rows`. `bytes` limits its length as the node counts it.
 * @param {{label: string, hint?: string, value?: string | number, set: (value: string) => void, options?: string[][],
 *   bytes?: number, rows?: number}} props
 */
export function Field({ label, hint, value = "", set, options, bytes, ...rest }) {
  /** @param {FieldEvent} event */
  const input = ({ currentTarget: field }) => {
    if (bytes) field.setCustomValidity(new TextEncoder().encode(field.value).length > bytes ? t("too-long", { bytes }) : "");
    set(field.value);
  };
  const control = options
    ? html`<select ...${rest} value=${value} onChange=${input}>
        ${options.map(([code, text]) => html`<option key=${code} value=${code}>${text}</option>`)}
      </select>`
    : html`<${rest.rows ? "textarea" : "input"} autocomplete="off" ...${rest} value=${value} onInput=${input} />`;
  return html`<label class="field"><span>${label}</span>${control}${hint && html`<small class="hint">${hint}</small>`}</label>`;
}

/** @param {{label: string, value?: boolean, set: (value: boolean) => void}} props */
export function Check({ label, value = false, set, ...rest }) {
  /** @param {FieldEvent} event */
  const change = (event) => set(event.currentTarget.checked);
  return html`<label class="check"><input type="checkbox" ...${rest} checked=${value} onChange=${change} />${label}</label>`;
}

/** The properties of a field that edits one key of an object. An empty field leaves the key out. */
export function binder(/** @type {Json} */ object, /** @type {(object: Json) => void} */ change, prefix = "") {
  return (/** @type {string} */ key) => ({
    name: prefix + key,
    value: object[key],
    set: (/** @type {unknown} */ value) => change({ ...object, [key]: value === "" ? undefined : value }),
  });
}

/** Skills with levels. @param {{label: string, name: string, skills: string[], value?: Json, set: (value: Json) => void}} props */
export function Levels({ label, name, skills, value = {}, set }) {
  const others = skills.filter((skill) => !Object.hasOwn(value, skill));
  const levels = Array.from({ length: 10 }, (_, at) => [`${at + 1}`, t("level", { level: at + 1 })]);
  /** @param {string} skill @param {string} level */
  const change = (skill, level) =>
    set(Object.fromEntries(Object.entries({ ...value, [skill]: Number(level) }).filter(([, kept]) => kept !== 0)));
  return html`<fieldset class="fields" data-levels=${name}>
    <legend>${label}</legend>
    ${Object.entries(value).map(([skill, level]) => html`<${Field} key=${`skill/${skill}`} label=${skill} data-skill=${skill}
      value=${level} options=${[...levels, ["0", t("remove")]]} set=${(/** @type {string} */ to) => change(skill, to)} />`)}
    ${others.length > 0 && html`<${Field} key="add" label=${t("add-skill")} name=${name}
      options=${[["", t("choose")], ...others.map((skill) => [skill, skill])]}
      set=${(/** @type {string} */ skill) => skill && change(skill, "1")} />`}
  </fieldset>`;
}

/**
 * A form that stays as typed until `save` succeeds.
 * @param {{title: string, writable?: boolean, save: () => Promise<unknown>, close: () => void, children: unknown}} props
 */
export function Editor({ title, writable = true, save, close, children }) {
  const { busy, error, run } = useAction();
  const form = useRef(/** @type {HTMLFormElement | null} */ (null));
  useEffect(() => {
    const first = form.current?.querySelector("input:enabled, select:enabled, button:enabled");
    if (first instanceof HTMLElement && !form.current?.contains(document.activeElement)) first.focus();
  }, []);
  // Enter saves from anywhere in a long form, and the faults are at its end.
  useEffect(() => void (error && form.current?.lastElementChild?.scrollIntoView({ block: "nearest" })), [error]);
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    run(() => save().then(close));
  };
  return html`<form class="card editor" id="editor" ref=${form} aria-label=${title} aria-busy=${busy} onSubmit=${submit}>
    <h2>${title}</h2>
    <fieldset class="plain" disabled=${!writable}>${children}</fieldset>
    <${Failure} error=${error} />
    <div class="actions">
      ${writable && html`<button class="primary" id="save" disabled=${busy}>${t("save")}</button>`}
      <button type="button" id="cancel" onClick=${close}>${writable ? t("cancel") : t("close")}</button>
    </div>
  </form>`;
}

/** A button that asks before it acts. @param {{label: string, question: string, act: () => void}} props */
export function Confirm({ label, question, act, ...rest }) {
  const [asking, setAsking] = useState(false);
  const cancel = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => cancel.current?.focus(), [asking]);
  if (!asking) return html`<button type="button" ...${rest} onClick=${() => setAsking(true)}>${label}</button>`;
  const confirm = () => {
    setAsking(false);
    act();
  };
  return html`<span class="confirm" role="group" aria-label=${question}>
    <span>${question}</span>
    <button type="button" class="danger" data-confirm onClick=${confirm}>${label}</button>
    <button type="button" ref=${cancel} onClick=${() => setAsking(false)}>${t("cancel")}</button>
  </span>`;
}

/** The column with a row's buttons. @param {(row: Json) => unknown} buttons */
export const actionColumn = (buttons) => ({
  label: t("actions"),
  cell: (/** @type {Json} */ row) =>
    html`<div class="actions" key=${row.login ?? row.seat ?? row.id ?? row.name}>${buttons(row)}</div>`,
});

/** A column of text. @param {string} label @param {(row: Json) => unknown} cell */
export const column = (label, cell) => ({ label, cell });

/** @param {{id: string, writable: boolean, open: () => void}} props */
export const EditButton = ({ id, writable, open }) =>
  html`<button type="button" data-edit=${id} onClick=${open}>${writable ? t("edit") : t("view")}</button>`;

/** Search and paging over a list. @param {string} id @param {Json[]} all @param {(row: Json) => string} textOf */
export function usePages(id, all, textOf) {
  const [{ query, wanted }, setState] = useState({ query: "", wanted: 0 });
  const found = all.filter((row) => textOf(row).toLowerCase().includes(query.trim().toLowerCase()));
  const last = Math.max(0, Math.ceil(found.length / PAGE_ROWS) - 1);
  const page = Math.min(wanted, last);
  /** @param {number} by */
  const turn = (by) => () => setState({ query, wanted: page + by });
  return {
    rows: found.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS),
    search: html`<${Field} label=${t("search")} type="search" id=${`${id}-search`} value=${query}
      set=${(/** @type {string} */ text) => setState({ query: text, wanted: 0 })} />`,
    pager: last > 0 && html`<div class="actions">
      <button type="button" id=${`${id}-previous`} disabled=${page === 0} onClick=${turn(-1)}>${t("previous")}</button>
      <span>${t("page", { page: page + 1, pages: last + 1, count: found.length })}</span>
      <button type="button" id=${`${id}-next`} disabled=${page === last} onClick=${turn(1)}>${t("next")}</button>
    </div>`,
  };
}

/**
 * A text to copy. Without HTTPS there is no clipboard API, so it is left selected.
 * @param {{id: string, label: string, text: string}} props
 */
export function Copy({ id, label, text }) {
  const [last, setLast] = useState({ text: "", copied: false });
  const field = useRef(/** @type {HTMLTextAreaElement | null} */ (null));
  async function copy() {
    field.current?.select();
    const copied = await navigator.clipboard?.writeText(text).then(() => true, () => false);
    setLast({ text, copied: copied || document.execCommand("copy") });
  }
  return html`<label class="field"><span>${label}</span>
    <textarea id=${id} class="code" rows="3" readonly ref=${field} value=${text} /></label>
    <div class="actions">
      <button type="button" class="primary" id=${`${id}-copy`} onClick=${copy}>${t("copy")}</button>
      <span role="status">${last.text === text && (last.copied ? t("copied") : t("copy-by-hand"))}</span>
    </div>`;
}
