// The policy as text: validation, a diff against the active policy, earlier versions and rollback.

/// <reference path="../types.d.ts" />
import { html, useRef, useState } from "./htm-preact.js";
import { api, may, session } from "./console-api.js";
import { Problem, Table, useAction, useLoad } from "./console-ui.js";
import { Diff } from "./console-settings-diff.js";
import { Failure, Refusal, actionColumn, column } from "./console-settings-forms.js";
import { activate, isOvertaken, readPolicy, validate } from "./console-settings-policy.js";
import { t, timeText } from "./console-settings-words.js";

/** @typedef {import("./console-settings-forms.js").Json} Json */
/** @typedef {{text: string, base: string}} Draft `base` is the hash of the policy that the text was compared with. */

/** Unsaved texts by tenant. They outlive a visit to another tab. @type {Map<unknown, Draft | null>} */
const drafts = new Map();

async function read() {
  const [active, { versions }] = await Promise.all([readPolicy(), api("GET", "~/policy/versions")]);
  return { active, versions };
}

/** @param {string} hash */
const short = (hash) => hash.slice(0, 8);

/**
 * Activates a text, unless another policy became active since the user saw the diff.
 * @param {Draft} draft
 * @param {(base: string) => unknown} rebase
 */
async function replace({ text, base }, rebase) {
  try {
    await activate(text, base);
  } catch (error) {
    if (!isOvertaken(error)) throw error;
    await rebase((await readPolicy()).hash);
    throw new Refusal("overtaken");
  }
}

/** @param {{active: Json, writable: boolean, reload: () => unknown}} props */
function TextEditor({ active, writable, reload }) {
  const [draft, setDraft] = useState(drafts.get(session.tenant) ?? null);
  const [result, setResult] = useState(/** @type {{key: string, args?: Json} | null} */ (null));
  const action = useAction();
  const field = useRef(/** @type {HTMLTextAreaElement | null} */ (null));
  /** @type {Draft} */
  const { text, base } = draft ?? { text: active.text, base: active.hash };
  /** @param {Draft | null} next */
  const keep = (next) => {
    drafts.set(session.tenant, next);
    setDraft(next);
    setResult(null);
  };
  const check = async () => {
    setResult(null);
    const swap = await validate(text);
    setResult({ key: "valid", args: { waiting: swap.waiting, moved: swap.steps_gone } });
  };
  const save = async () => {
    await replace({ text, base }, (hash) => {
      keep({ text: field.current?.value ?? text, base: hash });
      return reload();
    });
    await reload();
    keep(null);
    setResult({ key: "activated" });
  };
  /** @param {number} line */
  const showLine = (line) => {
    const [area, lines] = [field.current, text.split("\n")];
    if (!area) return;
    const start = lines.slice(0, line - 1).reduce((length, one) => length + one.length + 1, 0);
    area.focus();
    area.setSelectionRange(start, start + (lines[line - 1]?.length ?? 0));
    area.scrollTop = (area.scrollHeight * (line - 1)) / lines.length - area.clientHeight / 2;
  };
  return html`<div class="card editor" aria-busy=${action.busy}>
    <label class="field"><span>${t("policy-text")}</span>
      <textarea id="policy-text" class="code" rows="18" wrap="off" spellcheck=${false} ref=${field} readonly=${!may("check_policy")}
        value=${text} onInput=${() => keep({ text: field.current?.value ?? "", base })} />
    </label>
    <${Failure} error=${action.error} onLine=${showLine} />
    <div class="actions">
      ${may("check_policy") && html`<button id="validate" disabled=${action.busy}
        onClick=${() => action.run(check)}>${t("validate")}</button>`}
      ${writable && html`<button id="activate" class="primary" disabled=${action.busy || text === active.text}
        onClick=${() => action.run(save)}>${t("activate")}</button>`}
      ${draft && html`<button id="discard" onClick=${() => action.run(async () => keep(null))}>${t("discard")}</button>`}
      <span role="status" id="policy-result">${result && t(result.key, result.args)}</span>
    </div>
    ${draft && html`<h2>${t("draft-diff")}</h2><${Diff} id="draft-diff" from=${active.text} to=${text} />`}
  </div>`;
}

/** @param {{writable: boolean}} props */
export function PolicyText({ writable }) {
  const { data, error, reload } = useLoad(read, []);
  const [shown, setShown] = useState(/** @type {{hash: string, text: string} | null} */ (null));
  const action = useAction();
  if (!data) return html`<${Problem} error=${error} />`;
  /** @param {string} hash */
  const show = (hash) => action.run(async () => setShown({ hash, text: await api("GET", `~/policy/versions/${hash}`) }));
  /** @param {string} text */
  const rollBack = (text) =>
    action.run(async () => {
      await replace({ text, base: data.active.hash }, reload);
      await reload();
      setShown(null);
    });
  const columns = [
    column(t("version"), (row) => html`<code>${short(row.hash)}</code> ${row.name}`),
    column(t("activated-at"), (row) => row.at_ms && timeText(row.at_ms)),
    column(t("who"), (row) => row.by),
    actionColumn(({ hash, active }) =>
      active ? html`<b data-active=${hash}>${t("active")}</b>`
        : html`<button data-version=${hash} onClick=${() => show(hash)}>${t("compare")}</button>`,
    ),
  ];
  return html`<${TextEditor} active=${data.active} writable=${writable} reload=${reload} />
    <${Table} caption=${t("versions")} columns=${columns} rows=${data.versions} />
    ${shown && html`<div class="card editor" key=${shown.hash} ref=${reveal}>
      <h2>${t("version-diff", { version: short(shown.hash) })}</h2>
      <${Diff} id="version-diff" from=${data.active.text} to=${shown.text} />
      <div class="actions">
        ${writable && html`<button id="roll-back" class="danger" disabled=${action.busy} onClick=${() => rollBack(shown.text)}>
          ${t("roll-back")}
        </button>`}
        <button onClick=${() => setShown(null)}>${t("close")}</button>
      </div>
    </div>`}
    <${Failure} error=${action.error ?? error} />`;
}

/** The list of versions may be longer than the window. @param {HTMLElement | null} element */
function reveal(element) {
  requestAnimationFrame(() => element?.scrollIntoView({ block: "nearest" }));
}
