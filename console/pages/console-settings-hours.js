// Opening hours as a form over the policy: a field for each weekday, and dates that differ.

/// <reference path="../types.d.ts" />
import { html, useState } from "./htm-preact.js";
import { Problem, Table, useAction, useLoad } from "./console-ui.js";
import { Confirm, EditButton, Editor, Failure, Field, Refusal } from "./console-settings-forms.js";
import { actionColumn, binder, column } from "./console-settings-forms.js";
import { changePolicy, mergeEntry, named, readPolicy, removeEntry, same } from "./console-settings-policy.js";
import { queueLabel } from "./console-settings-queues.js";
import { t } from "./console-settings-words.js";

/** @typedef {import("./console-settings-forms.js").Json} Json */

const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/** Each weekday's hours, empty if closed. The policy may name ranges of days. @param {Record<string, string>} [open] */
function weekOf(open = {}) {
  const week = DAYS.map(() => "");
  for (const [days, hours] of Object.entries(open)) {
    const [from, to = from] = days.split("-");
    week.fill(hours === "closed" ? "" : hours, DAYS.indexOf(from), DAYS.indexOf(to) + 1);
  }
  return week;
}

/** The policy's form of a week: neighbours with equal hours are one range. @param {string[]} week */
function rangesOf(week) {
  /** @type {Record<string, string>} */
  const open = {};
  for (let from = 0, to = 0; from < week.length; from = ++to) {
    while (week[to + 1] === week[from]) to += 1;
    if (week[from].trim()) open[from === to ? DAYS[from] : `${DAYS[from]}-${DAYS[to]}`] = week[from].trim();
  }
  return open;
}

/** @param {Record<string, string>} [except] @returns {Json[]} */
const exceptionsOf = (except = {}) =>
  Object.entries(except).map(([dates, hours]) => {
    const [from, to] = dates.split("..");
    return { from, to, hours: hours === "closed" ? undefined : hours };
  });

/** @param {{entry: Json, writable: boolean, saved: () => unknown, close: () => void}} props */
function HoursEditor({ entry, writable, saved, close }) {
  const [{ before, warned }] = useState({ before: entry, warned: /** @type {Set<string>} */ (new Set()) });
  const [draft, setDraft] = useState(before ?? { name: "", zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
  const [week, setWeek] = useState(weekOf(before ? before.open : { "mon-fri": "09:00-18:00" }));
  const [exceptions, setExceptions] = useState(exceptionsOf(before?.except));
  const bind = binder(draft, setDraft);
  async function save() {
    const dated = exceptions.map(({ from, to, hours }) => [to && to !== from ? `${from}..${to}` : from, hours?.trim() || "closed"]);
    if (new Set(dated.map(([dates]) => dates)).size < dated.length) throw new Refusal("date-twice");
    const after = {
      ...draft,
      name: before?.name ?? draft.name.trim(),
      open: before && same(week, weekOf(before.open)) ? before.open : rangesOf(week),
      except: dated.length > 0 ? Object.fromEntries(dated) : undefined,
    };
    await changePolicy((now) => mergeEntry("/hours", now.hours, before, after, warned));
    await saved();
  }
  /** @param {Json} row @param {number} at */
  function exception(row, at) {
    const bindRow = binder(row, (changed) => setExceptions(exceptions.with(at, changed)), `except-${at}-`);
    return html`<div class="bar">
      <${Field} label=${t("date-from")} type="date" required ...${bindRow("from")} />
      <${Field} label=${t("date-to")} type="date" min=${row.from} ...${bindRow("to")} />
      <${Field} label=${t("open")} placeholder=${t("closed")} ...${bindRow("hours")} />
      <button type="button" onClick=${() => setExceptions(exceptions.toSpliced(at, 1))}>${t("remove")}</button>
    </div>`;
  }
  return html`<${Editor} title=${before ? t("hours-title", { name: before.name }) : t("add-hours")} writable=${writable}
    save=${save} close=${close}>
    <div class="fields">
      <${Field} label=${t("name")} hint=${t("name-hint")} required bytes=${64} disabled=${Boolean(before)} ...${bind("name")} />
      <${Field} label=${t("zone")} required list="zones" ...${bind("zone")} />
      <datalist id="zones">${Intl.supportedValuesOf("timeZone").map((zone) => html`<option value=${zone} />`)}</datalist>
    </div>
    <h3>${t("week")}</h3><p class="hint">${t("week-lead")}</p>
    <div class="fields">
      ${DAYS.map((day, at) => html`<${Field} label=${t(`day-${day}`)} name=${day} placeholder=${t("closed")} value=${week[at]}
        set=${(/** @type {string} */ hours) => setWeek(week.with(at, hours))} />`)}
    </div>
    <h3>${t("exceptions")}</h3>
    ${exceptions.map(exception)}
    <div class="actions">
      <button type="button" id="add-exception" onClick=${() => setExceptions([...exceptions, {}])}>${t("add-exception")}</button>
    </div>
  <//>`;
}

/** @param {{writable: boolean}} props */
export function Hours({ writable }) {
  const { data, error, reload } = useLoad(readPolicy, []);
  const [open, setOpen] = useState(/** @type {string | null} */ (null));
  const action = useAction();
  if (!data) return html`<${Problem} error=${error} />`;
  const policy = data.document;
  if (open !== null) {
    return html`<${HoursEditor} entry=${named(policy.hours, open)} writable=${writable} saved=${reload}
      close=${() => setOpen(null)} />`;
  }
  /** @param {[string, string]} range */
  const rangeText = ([days, hours]) => html`<div>${days.split("-").map((day) => t(`day-${day}`)).join("–")} ${hours}</div>`;
  /** @param {string} name */
  const users = (name) =>
    policy.queue.flatMap((/** @type {Json} */ one) => (one.hours === name ? [queueLabel(policy, one.name)] : []));
  const columns = [
    column(t("name"), (row) => row.name),
    column(t("zone"), (row) => row.zone),
    column(t("open"), (row) => Object.entries(rangesOf(weekOf(row.open))).map(rangeText)),
    column(t("tab-queues"), (row) => users(row.name).join(", ")),
    actionColumn(({ name }) => html`<${EditButton} id=${name} writable=${writable} open=${() => setOpen(name)} />
      ${writable && html`<${Confirm} data-remove=${name} label=${t("remove")} question=${t("ask-remove", { name })}
        act=${() => action.run(() => changePolicy((now) => removeEntry("/hours", now.hours, policy.hours, name)).then(reload))} />`}`),
  ];
  return html`<p class="hint">${t("hours-lead")}</p>
    ${writable && html`<div class="bar"><button class="primary" id="add"
      onClick=${() => setOpen("")}>${t("add-hours")}</button></div>`}
    <${Failure} error=${action.error ?? error} />
    <${Table} caption=${t("tab-hours")} columns=${columns} rows=${policy.hours ?? []} />`;
}
