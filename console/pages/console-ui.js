// What the console's sections share: loading, actions, error messages and tables.

/// <reference path="../types.d.ts" />
import { html, useEffect, useRef, useState } from "./htm-preact.js";
import { visible } from "./text.js";
import { known, t } from "./words.js";

/** @typedef {import("./console-api.js").ApiError} ApiError */
/**
 * @template R
 * @typedef {{label: string, cell: (row: R) => unknown, number?: boolean}} Column
 */

/**
 * Loads when `deps` change, and again `everyMs` after each answer while the tab is visible. Data stays through a failed refresh.
 * Answers to older `deps` are dropped.
 * @template T
 * @param {() => Promise<T>|T} load
 * @param {unknown[]} deps
 * @param {number} [everyMs]
 * @returns {{data: T|undefined, error: ApiError|undefined, reload: () => Promise<void>}}
 */
export function useLoad(load, deps, everyMs) {
  const [, redraw] = useState({});
  /** @type {{deps: unknown[], load: typeof load, run: () => Promise<void>, data?: T, error?: ApiError}} */
  const state = useRef({ deps, load, run: async () => {} }).current;
  if (deps.some((dep, at) => !Object.is(dep, state.deps[at]))) Object.assign(state, { deps, data: undefined, error: undefined });
  state.load = load;
  useEffect(() => {
    let [newest, timer, ended] = [0, 0, false];
    const mine = state.deps;
    const tick = () => {
      if (document.hidden) timer = window.setTimeout(tick, everyMs);
      else run();
    };
    const run = async () => {
      if (ended) return;
      clearTimeout(timer);
      const turn = ++newest;
      let result;
      try {
        result = { data: await state.load(), error: undefined };
      } catch (error) {
        result = { error };
      }
      if (ended || turn !== newest || state.deps !== mine) return;
      Object.assign(state, result);
      redraw({});
      if (everyMs) timer = window.setTimeout(tick, everyMs);
    };
    state.run = run;
    run();
    return () => {
      ended = true;
      clearTimeout(timer);
    };
  }, [state.deps, everyMs]);
  return { data: state.data, error: state.error, reload: () => state.run() };
}

/** Runs what a button does, and keeps whether it is running and how it failed. */
export function useAction() {
  const [state, set] = useState({ busy: false, error: /** @type {unknown} */ (undefined) });
  /** @param {() => Promise<unknown>} action */
  const run = async (action) => {
    set({ busy: true, error: undefined });
    try {
      await action();
      set({ busy: false, error: undefined });
    } catch (error) {
      set({ busy: false, error });
    }
  };
  return { ...state, run };
}

/**
 * A form's values, the attributes that bind a field to one of them, and a setter.
 * @template {Record<string, string>} V
 * @param {V} first
 * @returns {[V, (name: keyof V) => object, (changed: Partial<V>) => void]}
 */
export function useFields(first) {
  const [values, replace] = useState(first);
  /** @param {Partial<V>} changed */
  const set = (changed) => replace((before) => ({ ...before, ...changed }));
  /** @param {keyof V} name */
  const bind = (name) => {
    /** @param {{currentTarget: HTMLInputElement}} event */
    const take = ({ currentTarget: { value } }) => replace((before) => ({ ...before, [name]: value }));
    return { name, value: values[name], onInput: take, onChange: take };
  };
  return [values, bind, set];
}

/** @param {() => unknown} action @returns {(event: Event) => void} A form's submit handler. */
export const submitted = (action) => (event) => {
  event.preventDefault();
  action();
};

/** @param {{previous?: (() => void)|false, next?: (() => void)|false, children?: unknown}} props */
export function Pager({ previous, next, children }) {
  if (!previous && !next) return null;
  return html`<div class="row pager"><span class="hint grow">${children}</span>
    <button data-page="previous" disabled=${!previous} onClick=${previous || undefined}>${t("previous")}</button>
    <button data-page="next" disabled=${!next} onClick=${next || undefined}>${t("next")}</button></div>`;
}

/** @param {{error?: any}} props Shows nothing without an error. */
export function Problem({ error }) {
  if (!error) return null;
  const { type, status, detail, title } = error.problem ?? { detail: error.message };
  const id = [type?.split("/").pop(), status].map((name) => `failure-${name}`).find(known) ?? "failure-other";
  const more = detail ?? title;
  return html`<p class="problem" role="alert">${t(id)} ${more && html`<small lang="en">${visible(more)}</small>`}</p>`;
}

/**
 * @template R
 * @param {{caption: string, columns: Column<R>[], rows?: R[], id?: string,
 *   attributes?: (row: R) => object, footer?: unknown}} props `attributes` gives each row's key and data attributes.
 */
export function Table({ caption, columns, rows, id, attributes, footer }) {
  /** @param {{number?: boolean}} column */
  const kind = (column) => (column.number ? "number" : undefined);
  /** @param {R} row */
  const line = (row) => html`<tr ...${attributes?.(row)}>
    ${columns.map((one) => html`<td class=${kind(one)}>${one.cell(row)}</td>`)}</tr>`;
  const none = html`<tr><td class="hint" colspan=${columns.length}>${rows ? t("none") : t("loading")}</td></tr>`;
  return html`<div class="scroll" tabindex="0" role="group" aria-label=${caption}><table id=${id}>
    <caption>${caption}</caption>
    <thead><tr>${columns.map((one) => html`<th scope="col" class=${kind(one)}>${one.label}</th>`)}</tr></thead>
    <tbody>${rows?.length ? rows.map(line) : none}</tbody>${footer}
  </table></div>`;
}
