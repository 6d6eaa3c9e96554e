// Skills and queues as forms over the policy.

/// <reference path="../types.d.ts" />
import { html, useState } from "./htm-preact.js";
import { Problem, Table, useAction, useLoad } from "./console-ui.js";
import { Check, Confirm, EditButton, Editor, Failure, Field, Levels, Refusal } from "./console-settings-forms.js";
import { actionColumn, binder, column } from "./console-settings-forms.js";
import { changePolicy, difference, mergeEntry, named, readPolicy, removeEntry } from "./console-settings-policy.js";
import { t } from "./console-settings-words.js";
import { language } from "./words.js";

/** @typedef {import("./console-settings-forms.js").Json} Json */

/** The name of a queue as desks show it. @param {Json} policy @param {string} name @returns {string} */
export function queueLabel(policy, name) {
  const shown = named(policy.desk?.queue, name);
  return shown?.[language()] ?? shown?.en ?? name;
}

/** @param {{writable: boolean}} props */
export function Skills({ writable }) {
  const { data, error, reload } = useLoad(readPolicy, []);
  const [name, setName] = useState("");
  const action = useAction();
  if (!data) return html`<${Problem} error=${error} />`;
  /** @param {(skills: string[]) => string[]} change */
  const save = (change) => changePolicy(({ skills }) => difference("/skills", skills, change(skills ?? []))).then(reload);
  /** @param {Event} event */
  const add = (event) => {
    event.preventDefault();
    action.run(async () => {
      await save((skills) => {
        if (skills.includes(name.trim())) throw new Refusal("name-taken", { name });
        return [...skills, name.trim()];
      });
      setName("");
    });
  };
  /** @param {string} skill */
  const queuesOf = (skill) => {
    /** @param {Json} step */
    const asks = (step) => Object.hasOwn(step.requires ?? {}, skill) || step.who?.split(/[\s()<>=']+/).includes(skill);
    /** @type {Json[]} */
    const queues = data.document.queue;
    return queues.filter((one) => one.step?.some(asks)).map((one) => queueLabel(data.document, one.name));
  };
  const remove = actionColumn((row) => html`<${Confirm} data-remove=${row.name} label=${t("remove")}
    question=${t("ask-remove", row)}
    act=${() => action.run(() => save((skills) => skills.filter((skill) => skill !== row.name)))} />`);
  const columns = [column(t("name"), (row) => row.name), column(t("required-by"), (row) => queuesOf(row.name).join(", "))];
  return html`<p class="hint">${t("skills-lead")}</p>
    ${writable && html`<form class="bar" onSubmit=${add}>
      <${Field} label=${t("new-skill")} name="skill" required pattern=".*\\S.*" bytes=${64} value=${name} set=${setName} />
      <button class="primary" id="add" disabled=${action.busy}>${t("add-skill")}</button>
    </form>`}
    <${Failure} error=${action.error ?? error} />
    <${Table} caption=${t("tab-skills")} columns=${writable ? [...columns, remove] : columns}
      rows=${(data.document.skills ?? []).map((/** @type {string} */ skill) => ({ name: skill }))} />`;
}

/** @param {{steps: Json[], skills: string[], set: (steps: Json[]) => void}} props */
function Steps({ steps, skills, set }) {
  /** @param {Json} step @param {number} at */
  function form(step, at) {
    const bind = binder(step, (changed) => set(steps.with(at, changed)), `step-${at}-`);
    const [requires, skip] = [bind("requires"), bind("skip_if")];
    return html`<fieldset class="step" data-step=${at}>
      <legend>${t("step", { number: at + 1 })}</legend>
      <div class="fields">
        <${Field} label=${t("name")} required bytes=${64} ...${bind("name")} />
        ${at < steps.length - 1 && html`<${Field} label=${t("step-lasts")} required placeholder=${"30s"} ...${bind("lasts")} />`}
        <${Field} label=${t("step-who")} hint=${t("step-who-hint")} ...${bind("who")} />
      </div>
      <${Levels} label=${t("step-requires")} skills=${skills} ...${requires}
        set=${(/** @type {Json} */ levels) => requires.set(Object.keys(levels).length > 0 ? levels : "")} />
      <div class="actions">
        <${Check} label=${t("step-skip")} name=${skip.name} value=${skip.value === "no-seat"}
          set=${(/** @type {boolean} */ on) => skip.set(on ? "no-seat" : "")} />
        ${at > 0 && html`<button type="button" data-up onClick=${() => set(steps.toSpliced(at - 1, 2, step, steps[at - 1]))}>
          ${t("step-up")}
        </button>`}
        <button type="button" data-remove-step onClick=${() => set(steps.toSpliced(at, 1))}>${t("step-remove")}</button>
      </div>
    </fieldset>`;
  }
  const add = () => {
    let number = steps.length + 1;
    while (named(steps, `step-${number}`)) number += 1;
    set([...steps, { name: `step-${number}` }]);
  };
  return html`<h3>${t("steps")}</h3><p class="hint">${t("steps-lead")}</p>${steps.map(form)}
    <div class="actions"><button type="button" id="add-step" onClick=${add}>${t("step-add")}</button></div>`;
}

/** @param {{policy: Json, name: string, writable: boolean, saved: () => unknown, close: () => void}} props */
function QueueEditor({ policy, name, writable, saved, close }) {
  const [before] = useState(() => ({
    queue: named(policy.queue, name),
    desk: named(policy.desk?.queue, name) ?? {},
    isDefault: policy.default_queue === name,
    warned: /** @type {Set<string>} */ (new Set()),
  }));
  const [queue, setQueue] = useState(before.queue ?? {});
  const [desk, setDesk] = useState(before.desk);
  const [isDefault, setDefault] = useState(before.isDefault);
  const [bind, bindDesk] = [binder(queue, setQueue), binder(desk, setDesk)];
  /** @param {Json} now */
  function changes(now) {
    const id = before.queue ? name : queue.name.trim();
    // The last step never ends, whichever one the user has made the last.
    const step = queue.step?.length ? queue.step.with(-1, { ...queue.step.at(-1), lasts: undefined }) : undefined;
    const shown = { name: id, ...desk, answer_percent: desk.answer_percent && Number(desk.answer_percent) };
    const wasShown = named(now.desk?.queue, id) && { name: id, ...before.desk };
    const isShown = wasShown || Object.values(desk).some((value) => value !== undefined);
    return [
      ...mergeEntry("/queue", now.queue, before.queue, { ...queue, name: id, step }, before.warned),
      ...(isShown ? mergeEntry("/desk/queue", now.desk?.queue, wasShown, shown, before.warned) : []),
      ...(isDefault && !before.isDefault ? difference("/default_queue", now.default_queue, id) : []),
    ];
  }
  /** @type {(none: string, list?: Json[]) => string[][]} */
  const choices = (none, list = []) => [["", none], ...list.map((one) => [one.name, one.name])];
  const others = policy.queue.filter((/** @type {Json} */ one) => one.name !== name);
  return html`<${Editor} title=${before.queue ? t("queue-title", { name }) : t("add-queue")} writable=${writable} close=${close}
    save=${() => changePolicy(changes).then(saved)}>
    <div class="fields">
      <${Field} label=${t("name")} hint=${t("name-hint")} required bytes=${64} disabled=${Boolean(before.queue)}
        ...${bind("name")} />
      <${Field} label=${t("display-en")} bytes=${128} ...${bindDesk("en")} />
      <${Field} label=${t("display-zh")} bytes=${128} ...${bindDesk("zh")} />
    </div>
    <${Check} label=${t("make-default")} name="default" disabled=${before.isDefault} value=${isDefault} set=${setDefault} />
    <h3>${t("times")}</h3><p class="hint">${t("times-lead")}</p>
    <div class="fields">
      <${Field} label=${t("offer-timeout")} placeholder=${"20s"} ...${bind("offer_timeout")} />
      <${Field} label=${t("wrap-up")} placeholder=${"0s"} ...${bind("wrap_up")} />
      <${Field} label=${t("overdue-after")} ...${bind("overdue_after")} />
      <${Field} label=${t("gives-up-after")} ...${bind("gives_up_after")} />
      <${Field} label=${t("answer-percent")} type="number" min="1" max="100" placeholder=${"80"} ...${bindDesk("answer_percent")} />
      <${Field} label=${t("answer-within")} placeholder=${"20s"} ...${bindDesk("answer_within")} />
      <${Field} label=${t("tab-hours")} options=${choices(t("always-open"), policy.hours)} ...${bind("hours")} />
      ${queue.hours && html`<${Field} label=${t("when-closed")} ...${bind("closed")} value=${queue.closed ?? "refuse"}
        options=${["refuse", "wait", "overflow"].map((code) => [code, t(`closed-${code}`)])} />`}
      <${Field} label=${t("overflow")} options=${choices(t("none"), others)} ...${bind("overflow")} />
    </div>
    <${Steps} steps=${queue.step ?? []} skills=${policy.skills ?? []} set=${bind("step").set} />
  <//>`;
}

/** @param {{writable: boolean}} props */
export function Queues({ writable }) {
  const { data, error, reload } = useLoad(readPolicy, []);
  const [open, setOpen] = useState(/** @type {string | null} */ (null));
  const action = useAction();
  if (!data) return html`<${Problem} error=${error} />`;
  const policy = data.document;
  if (open !== null) {
    return html`<${QueueEditor} policy=${policy} name=${open} writable=${writable} saved=${reload} close=${() => setOpen(null)} />`;
  }
  /** @param {string} name */
  async function remove(name) {
    await changePolicy((now) => [
      ...removeEntry("/queue", now.queue, policy.queue, name),
      ...removeEntry("/desk/queue", now.desk?.queue, policy.desk?.queue, name),
    ]);
    await reload();
  }
  const columns = [
    column(t("name"), (row) => (row.name === policy.default_queue ? t("default-queue", { name: row.name }) : row.name)),
    column(t("display"), (row) => queueLabel(policy, row.name)),
    column(t("steps"), (row) => row.step?.map((/** @type {Json} */ step) => step.name).join(" → ") || t("any-agent")),
    column(t("tab-hours"), (row) => row.hours ?? t("always-open")),
    actionColumn(({ name }) => html`<${EditButton} id=${name} writable=${writable} open=${() => setOpen(name)} />
      ${writable && name !== policy.default_queue && html`<${Confirm} data-remove=${name} label=${t("remove")}
        question=${t("ask-remove", { name })} act=${() => action.run(() => remove(name))} />`}`),
  ];
  return html`${writable && html`<div class="bar">
      <button class="primary" id="add" onClick=${() => setOpen("")}>${t("add-queue")}</button>
    </div>`}
    <${Failure} error=${action.error ?? error} />
    <${Table} caption=${t("tab-queues")} columns=${columns} rows=${policy.queue} />`;
}
