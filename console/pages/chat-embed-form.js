// The widget's forms: name and e-mail address before a chat, and with a message outside opening hours.

/// <reference path="../types.d.ts" />
import { html, useState } from "./htm-preact.js";
import { limited } from "./text.js";
import { store, stored, t } from "./words.js";

/**
 * @param {{ kind: string, fields: string[], known: Record<string, unknown>, draft: string,
 *   done: (values: Record<string, string>) => Promise<void> }} props `draft` is the storage key of the unsent message.
 */
export function Details({ kind, fields, known, draft, done }) {
  const [isBusy, setBusy] = useState(false);
  const [bind] = useState(() => (/** @type {HTMLTextAreaElement | null} */ field) => {
    if (!field) return;
    field.value = stored(draft) ?? "";
    limited(field, () => {});
    field.addEventListener("input", () => store(draft, field.value || null));
  });
  /** @param {SubmitEvent & { currentTarget: HTMLFormElement }} event */
  const submit = async (event) => {
    event.preventDefault();
    const form = event.currentTarget;
    const inputs = /** @type {HTMLInputElement[]} */ ([...form.querySelectorAll("[name]")]);
    for (const input of inputs) input.value = input.value.trim();
    if (isBusy || !form.reportValidity()) return;
    setBusy(true);
    await done(Object.fromEntries(inputs.map((input) => [input.name, input.value])));
    setBusy(false);
  };
  return html`<form class="details" data-form=${kind} onSubmit=${submit}>
    ${fields.map((field) => html`<label key=${field}>${t(`form-${field}`)}
      <input name=${field} type=${field === "email" ? field : "text"} autocomplete=${field} defaultValue=${known[field]} required />
    </label>`)}
    ${kind === "offline" && html`<label>${t("field")}<textarea name="message" rows="3" required ref=${bind}></textarea></label>`}
    <button>${t(kind === "pre-chat" ? "form-start" : "send")}</button>
  </form>`;
}
