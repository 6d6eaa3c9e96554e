// The dialog that adds a customer or edits their record.

import { Plus, X } from "lucide-preact";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { ApiError, ok, unchanged } from "../api/client";
import { inTenant, staff } from "../api/session";
import { submitted, useAction, useFields } from "../lib/hooks";
import { locale } from "../lib/language";
import { Button, IconButton } from "../ui/button";
import { Notice, Problem, toast } from "../ui/feedback";
import { Field } from "../ui/layout";
import { Dialog } from "../ui/overlay";
import { at } from "./api";
import { t } from "./messages";
import { type Attribute, ATTRIBUTES_MAX, attributesOf, bodyOf, type Customer, draftOf, faultsOf, needsCountry } from "./record";

const LETTERS = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];
const NOT_COUNTRIES = ["EU", "EZ", "QO", "UN", "XA", "XB", "ZZ"];

/** Codes and names, from the browser's own list. */
function countries(language: string): [string, string][] {
  const names = new Intl.DisplayNames(language, { type: "region", fallback: "none" });
  return LETTERS.flatMap((first) => LETTERS.map((second) => first + second))
    .filter((code) => !NOT_COUNTRIES.includes(code) && new Intl.Locale(`und-${code}`).region === code)
    .map((code): [string, string] => [code, names.of(code) ?? ""])
    .filter(([, name]) => name)
    .sort((a, b) => a[1].localeCompare(b[1], language));
}

function Attributes({ rows, error, onChange }: { rows: Attribute[]; error?: string; onChange(rows: Attribute[]): void }): VNode {
  return (
    <fieldset class="customer-attributes">
      <legend>{t("attributes")}</legend>
      {rows.map(([key, value], place) => (
        <div>
          <input value={key} aria-label={t("attribute-name")} placeholder={t("attribute-name")}
            onInput={(event) => onChange(rows.with(place, [event.currentTarget.value, value]))} />
          <input value={value} aria-label={t("attribute-value")} placeholder={t("attribute-value")}
            onInput={(event) => onChange(rows.with(place, [key, event.currentTarget.value]))} />
          <IconButton icon={X} label={t("attribute-remove")} onClick={() => onChange(rows.toSpliced(place, 1))} />
        </div>
      ))}
      {error && <small class="field-error" role="alert">{error}</small>}
      <Button small icon={Plus} id="attribute-add" disabled={rows.length >= ATTRIBUTES_MAX} onClick={() => onChange([...rows, ["", ""]])}>{t("attribute-add")}</Button>
    </fieldset>
  );
}

interface Props {
  customer?: Customer;
  onClose(): void;
  onSaved(id: string): void;
}

export function CustomerForm({ customer, onClose, onSaved }: Props): VNode {
  // A save must be checked against the record that the form began with.
  const [original] = useState(customer);
  const [draft, bind] = useFields({ ...draftOf(original) });
  const [attributes, setAttributes] = useState(attributesOf(original));
  const [isChecked, setChecked] = useState(false);
  const { busy, error, run } = useAction();
  const faults = faultsOf(draft, attributes);
  const regions = useMemo(() => (needsCountry(draft) ? countries(locale()) : []), [needsCountry(draft), locale()]);
  const refusal = error instanceof ApiError ? error : undefined;
  const refused = refusal?.problem.field?.split("/")[1];
  function fault(field: keyof typeof faults): string | undefined {
    const id = (isChecked && faults[field]) || (refused === field && refusal?.slug !== "identity-in-use" && `fault-${field}`);
    return id && t.has(id) ? t(id) : undefined;
  }
  async function save(): Promise<void> {
    setChecked(true);
    if (Object.keys(faults).length) return;
    const body = bodyOf(draft, attributes);
    const saved = original
      ? await ok(staff.PATCH("/v1/tenants/{tenant}/customers/{customer}", { ...at(original.id), headers: unchanged(original.etag), body }))
      : await ok(staff.POST("/v1/tenants/{tenant}/customers", { params: { path: inTenant() }, body }));
    toast(t("saved"), "good");
    onClose();
    onSaved(saved.id);
  }
  return (
    <Dialog id="customer-form" title={t(original ? "edit-customer" : "add-customer")} onClose={onClose}>
      <form class="stack" onSubmit={submitted(() => run(save))}>
        <Field label={t("name")} error={fault("name")}><input autofocus autocomplete="off" {...bind("name")} /></Field>
        <div class="fields">
          <Field label={t("emails")} hint={t("one-per-line")} error={fault("emails")}><textarea rows={2} inputmode="email" {...bind("emails")} /></Field>
          <Field label={t("phones")} hint={t("phones-hint")} error={fault("phones")}><textarea rows={2} {...bind("phones")} /></Field>
        </div>
        {regions.length > 0 && (
          <Field label={t("country")} hint={t("country-hint")} error={fault("country")}>
            <select {...bind("country")}><option value="" />{regions.map(([code, name]) => <option value={code}>{name}</option>)}</select>
          </Field>
        )}
        <Field label={t("external-ids")} hint={t("external-ids-hint")} error={fault("external_ids")}><textarea rows={1} {...bind("external_ids")} /></Field>
        <Field label={t("note")} hint={t("note-hint")} error={fault("note")}><textarea rows={3} {...bind("note")} /></Field>
        <Attributes rows={attributes} error={fault("attributes")} onChange={setAttributes} />
        {refusal?.slug === "identity-in-use" ? <Notice tone="bad">{t("identity-in-use")}</Notice> : <Problem error={error} />}
        <div class="row actions">
          <Button onClick={onClose}>{t("cancel")}</Button>
          <Button kind="primary" type="submit" id="customer-save" disabled={busy}>{t("save")}</Button>
        </div>
      </form>
    </Dialog>
  );
}
