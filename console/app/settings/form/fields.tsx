// Labelled controls. Each takes `value` and `set`; an empty field sets undefined.

import type { ComponentChildren, VNode } from "preact";
import { useContext, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { faultsAt, faultText, FormFaults } from "./faults";
import { t } from "./messages";
import { parseDuration, parseHours, parseNumber, type Unit } from "./parse";
import "./form.css";

export interface FieldProps<T> {
  label: string;
  hint?: string;
  value?: T | null;
  set(value: T | undefined): void;
  name?: string;
  id?: string;
  /** The JSON pointer whose faults this field shows. */
  pointer?: string;
  /** A fault that the page has found. It blocks saving. */
  error?: string;
  placeholder?: string;
  required?: boolean;
  disabled?: boolean;
  /** Takes a whole row of `.fields`. */
  wide?: boolean;
  [data: `data-${string}`]: string | number | undefined;
}

type Control = HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement;

interface ControlAttributes {
  ref(element: Control | null): void;
  "aria-invalid"?: true;
  "aria-labelledby": string;
  "aria-describedby"?: string;
}

type FrameProps = Pick<FieldProps<unknown>, "label" | "hint" | "pointer" | "error" | "wide"> & {
  /** The error blocks saving, but is not shown yet. */
  quiet?: boolean;
  children(attributes: ControlAttributes): ComponentChildren;
};

/** The label, hint and fault around any control. */
export function Labelled({ label, hint, pointer, error, wide, quiet, children }: FrameProps): VNode {
  const [id, control, faults] = [useId(), useRef<Control | null>(null), useContext(FormFaults)];
  useLayoutEffect(() => control.current?.setCustomValidity(error ?? ""), [error]);
  const shown = (!quiet && error) || (pointer ? faultsAt(faults, pointer).map(faultText).join(" ") : "");
  return (
    <label class={wide ? "field form-wide" : "field"}>
      <span id={id}>{label}</span>
      {children({
        ref: (element) => void (control.current = element),
        "aria-invalid": shown ? true : undefined,
        "aria-labelledby": id,
        "aria-describedby": shown || hint ? `${id}-note` : undefined,
      })}
      {shown ? <small id={`${id}-note`} class="field-error">{shown}</small> : hint && <small id={`${id}-note`} class="hint">{hint}</small>}
    </label>
  );
}

export interface TextProps extends FieldProps<string> {
  /** Makes it a text area. */
  rows?: number;
  /** The longest text, as the server counts it. */
  bytes?: number;
  type?: "text" | "email" | "url" | "date" | "color" | "search" | "password" | "tel";
  autocomplete?: string;
  list?: string;
  min?: string;
  pattern?: string;
}

export function TextField({ label, hint, pointer, error, wide, value, set, rows, bytes, type = "text", list, min, pattern, ...rest }: TextProps): VNode {
  const tooLong = bytes && new TextEncoder().encode(value ?? "").length > bytes ? t("too-long", { bytes }) : undefined;
  const shared = { autocomplete: "off", ...rest, value: value ?? "", onInput: (event: Event) => set((event.currentTarget as Control).value || undefined) };
  return (
    <Labelled {...{ label, hint, pointer }} wide={wide ?? !!rows} error={error ?? tooLong}>
      {(own) => (rows ? <textarea rows={rows} {...shared} {...own} /> : <input {...({ type, list, min, pattern } as object)} {...shared} {...own} />)}
    </Labelled>
  );
}

export type Option = readonly [value: string, label: string];

/** A value that is not among the options stays selectable. */
export function SelectField({ label, hint, pointer, error, wide, value, set, options, ...rest }: FieldProps<string> & { options: readonly Option[] }): VNode {
  const all: readonly Option[] = !value || options.some(([one]) => one === value) ? options : [...options, [value, value]];
  return (
    <Labelled {...{ label, hint, pointer, error, wide }}>
      {(own) => (
        <select {...rest} {...own} value={value ?? ""} onChange={(event) => set(event.currentTarget.value || undefined)}>
          {all.map(([one, text]) => <option key={one} value={one}>{text}</option>)}
        </select>
      )}
    </Labelled>
  );
}

export function CheckField({ label, hint, pointer, error, wide, value, set, ...rest }: Omit<FieldProps<boolean>, "set"> & { set(value: boolean): void }): VNode {
  return (
    <Labelled {...{ label, hint, pointer, error, wide }}>
      {(own) => <input type="checkbox" {...rest} {...own} checked={!!value} onChange={(event) => set(event.currentTarget.checked)} />}
    </Labelled>
  );
}

export interface ParsedProps<T> extends FieldProps<T> {
  /** Null for a text that cannot be read. */
  parse(typed: string): T | undefined | null;
  format(value: T): string;
  /** What to write instead of such a text. */
  expected: string;
  rows?: number;
  inputMode?: "decimal" | "numeric";
}

/** Keeps the text as typed while it has the focus, then shows how it was understood. */
export function ParsedField<T>({ label, hint, pointer, error, wide, value, set, parse, format, expected, rows, ...rest }: ParsedProps<T>): VNode {
  const canonical = value === undefined || value === null ? "" : format(value);
  const [typed, setTyped] = useState<{ text: string; of: string; wrong: boolean; left?: boolean } | null>(null);
  // A value that changed from outside replaces what was typed.
  const current = typed?.of === canonical ? typed : null;
  function input(event: Event): void {
    const text = (event.currentTarget as Control).value;
    const parsed = text.trim() ? parse(text) : undefined;
    setTyped({ text, wrong: parsed === null, of: parsed === null ? canonical : parsed === undefined ? "" : format(parsed) });
    if (parsed !== null) set(parsed);
  }
  const settle = (): void => setTyped(current?.wrong ? { ...current, left: true } : null);
  const shared = { autocomplete: "off", ...rest, value: current?.text ?? canonical, onInput: input, onBlur: settle, onInvalid: settle };
  return (
    <Labelled {...{ label, hint, pointer }} wide={wide ?? !!rows} error={current?.wrong ? expected : error} quiet={current?.wrong && !current.left}>
      {(own) => (rows ? <textarea rows={rows} {...shared} {...own} /> : <input {...shared} {...own} />)}
    </Labelled>
  );
}

export function NumberField({ min, max, fraction, ...rest }: FieldProps<number> & { min?: number; max?: number; fraction?: boolean }): VNode {
  function parse(typed: string): number | null {
    const number = parseNumber(typed);
    return number !== null && number >= (min ?? -Infinity) && number <= (max ?? Infinity) && (fraction || Number.isSafeInteger(number)) ? number : null;
  }
  const range = min === undefined ? "" : max === undefined ? "-from" : "-between";
  const expected = t(`expected-${fraction ? "number" : "whole"}${range}`, { min: min ?? 0, max: max ?? 0 });
  return <ParsedField {...rest} inputMode={fraction ? "decimal" : "numeric"} parse={parse} format={String} expected={expected} />;
}

/** Its value is a duration as the server writes it, such as `90s`. A bare number counts in `bare`; without it, a unit is required. */
export function DurationField({ bare, ...rest }: FieldProps<string> & { bare?: Unit }): VNode {
  return <ParsedField {...rest} parse={(typed) => parseDuration(typed, bare)} format={String} expected={t("expected-duration")} />;
}

/** Its value is such as `09:00-12:00, 13:00-17:00`, and undefined when closed. */
export function HoursField(props: FieldProps<string>): VNode {
  const parse = (typed: string): string | null | undefined => (parseHours(typed) === "" ? undefined : parseHours(typed));
  return <ParsedField placeholder={t("closed")} {...props} parse={parse} format={String} expected={t("expected-hours")} />;
}

/** A list with one entry on each line. `tidy` corrects each, which shows once the field loses the focus. */
export function LinesField({ rows = 3, tidy = String, ...rest }: FieldProps<string[]> & { rows?: number; tidy?: (line: string) => string }): VNode {
  const parse = (typed: string): string[] => typed.split("\n").map((line) => line.trim()).filter(Boolean).map((line) => tidy(line));
  return <ParsedField {...rest} rows={rows} parse={parse} format={(lines) => lines.join("\n")} expected="" />;
}

/** The props of a field that edits one key of an object: `<TextField label="…" {...bind("name")} />`. */
export function binder<T extends object>(object: T, change: (object: T) => void, prefix = "", pointer?: string) {
  return <Key extends keyof T & string>(key: Key): { name: string; pointer?: string; value: T[Key]; set(value: T[Key] | undefined): void } => ({
    name: prefix + key,
    pointer: pointer === undefined ? undefined : `${pointer}/${key}`,
    value: object[key],
    set: (value) => change({ ...object, [key]: value }),
  });
}
