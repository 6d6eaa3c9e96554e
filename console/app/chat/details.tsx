// The forms for a name and an e-mail address: before a chat, with a message outside opening hours, and for replies by e-mail.

import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useAction } from "../lib/hooks";
import { limitField } from "../lib/text";
import { Button } from "../ui/button";
import { sendMessage } from "./actions";
import { t } from "./messages";
import { type Detail, type DueForm, profile, saveDetails } from "./profile";
import { wantsFocus } from "./site";
import { saved, showNote } from "./state";

const SUBMIT = { "pre-chat": "form-start", offline: "send", address: "form-save" };
const INPUTS = { name: { type: "text" }, email: { type: "email" } } as const;

function MessageField(): VNode {
  const field = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    if (!field.current) return;
    field.current.value = saved.get("draft") ?? "";
    limitField(field.current, (count) => showNote(t("cut", { count })));
  }, []);
  return <label>{t("field")}<textarea ref={field} name="message" dir="auto" rows={3} required onInput={(event) => saved.set("draft", event.currentTarget.value || null)} /></label>;
}

export function DetailsForm({ kind, fields }: { kind: DueForm["kind"] | "address"; fields: Detail[] }): VNode {
  const { busy, run } = useAction();
  function submit(event: Event): void {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const inputs = [...form.querySelectorAll<HTMLInputElement>("[name]")];
    for (const input of inputs) input.value = input.value.trim();
    if (busy || !form.reportValidity()) return;
    const values = Object.fromEntries(inputs.map((input) => [input.name, input.value]));
    run(async () => {
      await saveDetails(values);
      if (values.message) {
        saved.set("draft", null);
        sendMessage({ text: values.message });
      }
      wantsFocus.value = true;
    });
  }
  /** An address counts as soon as the visitor leaves its field, because they may never press Save. */
  function leave({ target }: Event): void {
    const input = target as HTMLInputElement;
    if (kind === "address" && input.name === "email" && input.checkValidity()) run(() => saveDetails({ email: input.value.trim() }));
  }
  return (
    <form class="chat-form details" data-form={kind} onSubmit={submit} onFocusOut={leave}>
      {kind === "pre-chat" && <p class="hint">{t("form-lead")}</p>}
      {fields.map((field) => (
        <label key={field}>
          {t(`form-${field}`)}
          <input name={field} {...INPUTS[field]} dir="auto" autocomplete={field} defaultValue={profile.peek()[field]} required />
        </label>
      ))}
      {kind === "offline" && <MessageField />}
      <Button type="submit" kind="primary">{t(SUBMIT[kind])}</Button>
    </form>
  );
}
