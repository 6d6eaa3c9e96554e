// Files of a resource: choosing, replacing and removing them.

import { FileText, Upload, X } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useContext, useRef } from "preact/hooks";
import { useAction } from "../../lib/hooks";
import { bytesText, fitting, visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { Notice } from "../../ui/feedback";
import { Failure, Refusal } from "../form";
import { faultsAt, faultText, FormFaults } from "../form/faults";
import { type Form, useForm } from "./context";
import { type Draft, type FileBody, fileBody } from "./draft";
import { below, freeName, getAt, setAt, textOf, textsIn, textsOf } from "./json";
import { t } from "./messages";

const FILE_BYTES_MAX = 4 << 20;
const STEM_BYTES_MAX = 80;

/** FNV-1a, in at most seven characters. */
const digest = (text: string): string => new TextEncoder().encode(text).reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193) >>> 0, 0x811c9dc5).toString(36);

/**
 * A name that the server accepts for an entry of `files`. One that must be changed gets a digest, so that it is stable and unlike others.
 * A file that is `stored` under its name with a digest keeps that name, so that it is replaced.
 */
export function entryName(name: string, reserved?: string, stored: string[] = []): string {
  const [, stem = "", ending = ""] = /^(.*?)(\.\w+)?$/s.exec(name.normalize("NFC")) ?? [];
  const [safe, extension] = [fitting(stem.replace(/[^\p{L}\p{N}_-]+/gu, "-"), STEM_BYTES_MAX).text.replace(/^-+|-+$/g, "") || "file", ending.toLowerCase()];
  const changed = `${fitting(safe, STEM_BYTES_MAX - 8).text}-${digest(stem)}${extension}`;
  return safe === stem.replaceAll(".", "-") && stem + extension !== reserved && !stored.includes(changed) ? stem + extension : changed;
}

interface PickerProps {
  label: string;
  accept?: string;
  multiple?: boolean;
  id: string;
  bytesMax?: number;
  /** The form cannot be saved until a file is chosen. */
  required?: boolean;
  take(draft: Draft, name: string, body: FileBody): Draft;
}

export function Picker({ label, accept, multiple, id, bytesMax = FILE_BYTES_MAX, required, take }: PickerProps): VNode | null {
  const [form, input, { error, run }] = [useForm(), useRef<HTMLInputElement>(null), useAction()];
  async function read(field: HTMLInputElement): Promise<void> {
    const files = [...(field.files ?? [])];
    field.value = "";
    for (const file of files) {
      if (file.size > bytesMax) throw new Refusal(() => t("file-too-large", { name: visibleName(file.name), most: bytesText(bytesMax) }));
      const body = await fileBody(file);
      form.change((draft) => take(draft, file.name, body));
    }
  }
  if (form.disabled) return null;
  return (
    <>
      <input
        type="file" class="unseen" hidden={!required} required={required} tabindex={-1} aria-label={label} ref={input} data-upload={id}
        accept={accept} multiple={multiple} onChange={({ currentTarget }) => run(() => read(currentTarget))}
      />
      <Button small icon={Upload} onClick={() => input.current?.click()}>{label}</Button>
      <Failure error={error} />
    </>
  );
}

export function FileChip({ name, remove }: { name: string; remove(): void }): VNode {
  const { draft, saved, disabled } = useForm();
  const bytes = saved?.files[name];
  return (
    <span class="resource-file" data-file={name}>
      <FileText size={16} aria-hidden />
      <bdi class="ellipsis">{visibleName(name)}</bdi>
      <span class="hint">{draft.files[name] ? t("file-new") : bytes !== undefined && bytesText(bytes)}</span>
      {!disabled && <IconButton small icon={X} label={t("remove-named", { name })} onClick={remove} />}
    </span>
  );
}

export function FileFrame({ at, label, hint, children }: { at: string; label: string; hint?: string; children: ComponentChildren }): VNode {
  useForm().shown.add(at);
  const faults = faultsAt(useContext(FormFaults), `/settings${at}`);
  return (
    <div class="field form-wide" role="group" aria-label={label}>
      <span>{label}</span>
      <div class="row">{children}</div>
      {faults.map((fault) => <small class="field-error" lang="en">{faultText(fault)}</small>)}
      {hint && <small class="hint">{hint}</small>}
    </div>
  );
}

const namesIn = (draft: Draft, form: Form): string[] => [...textsIn(draft.settings), ...Object.keys(form.saved?.files ?? {})];

/** A setting that names one file. */
export function FileField({ accept, bytesMax, required, ...frame }: { at: string; label: string; hint?: string } & Pick<PickerProps, "accept" | "bytesMax" | "required">): VNode {
  const [form, { at }] = [useForm(), frame];
  const current = textOf(form.get(at));
  function take(draft: Draft, given: string, body: FileBody): Draft {
    const name = freeName(entryName(given), namesIn(draft, form));
    return { ...draft, settings: setAt(draft.settings, at, name), files: { ...draft.files, [name]: body } };
  }
  return (
    <FileFrame {...frame}>
      {current ? <FileChip name={current} remove={() => form.set(at, undefined)} /> : form.disabled && <span class="hint">{t("not-set")}</span>}
      <Picker id={at} accept={accept} bytesMax={bytesMax} required={required && !current} label={t(current ? "file-replace" : "file-choose")} take={take} />
    </FileFrame>
  );
}

/** A setting that names several files. One that is chosen again replaces its namesake. */
export function FileList({ accept, except, added = (draft) => draft, ...frame }: { at: string; label: string; hint?: string; accept?: string; except?: string; added?(draft: Draft): Draft }): VNode {
  const [form, { at }] = [useForm(), frame];
  function take(draft: Draft, given: string, body: FileBody): Draft {
    const names = textsOf(getAt(draft.settings, at));
    const name = entryName(given, except, names);
    return added({ ...draft, settings: setAt(draft.settings, at, [...new Set([...names, name])]), files: { ...draft.files, [name]: body } });
  }
  const listed = textsOf(form.get(at)).filter((name) => name !== except);
  const kept = listed.filter((name) => !form.draft.files[name]);
  const hasAdded = listed.some((name) => form.draft.files[name] && form.saved?.files[name] === undefined);
  return (
    <FileFrame {...frame}>
      {textsOf(form.get(at)).map((name, index) => name !== except && <FileChip key={name} name={name} remove={() => form.set(below(at, index), undefined)} />)}
      <Picker id={at} accept={accept} multiple label={t("file-add")} take={take} />
      {hasAdded && kept.length > 0 && <Notice>{t("files-kept", { names: kept.map((name) => visibleName(name)).join(", ") })}</Notice>}
    </FileFrame>
  );
}
