// Binds controls to a campaign's settings by JSON pointer, so that a setting without a control is saved as it was read.

import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { visibleName } from "../lib/text";
import { CheckField, DurationField, durationMs, durationText, type FieldProps, type Option, plain, SelectField, TextField } from "../settings/form";
import { getAt, keysOf, setAt, type Table } from "../settings/resources/json";
import { AddPart, Part } from "../settings/team/list";
import { t, word } from "./messages";

/** The props of the control for a setting. Its messages are `field-ID` and `hint-ID`; the id defaults to the setting's key. */
export type Bind = <T = string>(pointer: string, id?: string) => FieldProps<T> & { name: string };

export function bindTo(settings: Table, change: (how: (settings: Table) => Table) => void): Bind {
  return <T,>(pointer: string, id = keysOf(pointer).at(-1)) => ({
    name: keysOf(pointer).join("-"),
    pointer,
    label: word("field", id ?? ""),
    hint: t.has(`hint-${id}`) ? t(`hint-${id}`) : undefined,
    value: getAt(settings, pointer) as T,
    set: (value: T | undefined) => change((before) => setAt(before, pointer, value)),
  });
}

export const coded = (prefix: string, codes: string[]): Option[] => codes.map((code) => [code, word(prefix, code)]);
export const named = (names: string[] = []): Option[] => names.map((name) => [name, visibleName(name)]);

export const CountryField = (props: FieldProps<string>): VNode =>
  <TextField {...props} pattern="[A-Z]{2}" set={(typed) => props.set(typed && plain(typed).toUpperCase())} />;

/** A duration whose value is in seconds. */
export function SecondsField({ value, set, ...rest }: FieldProps<number>): VNode {
  const text = typeof value === "number" ? durationText(value * 1000) : undefined;
  return <DurationField {...rest} value={text} set={(to) => set(to ? Math.round((durationMs(to) ?? 0) / 1000) : undefined)} />;
}

export function Group({ label, hint, children }: { label: string; hint?: string; children: ComponentChildren }): VNode {
  return <fieldset class="entry-group form-wide"><legend>{label}</legend>{hint && <p class="hint">{hint}</p>}{children}</fieldset>;
}

/** A list of names as check boxes. Names that are not among the options stay. */
export function Choices({ label, name, value, set, options }: FieldProps<string[]> & { options: Option[] }): VNode | null {
  const chosen = value ?? [];
  const all = [...options, ...named(chosen.filter((one) => !options.some(([code]) => code === one)))];
  const toggle = (code: string, on: boolean): void => set(on ? [...chosen, code] : chosen.filter((one) => one !== code));
  if (!all.length) return null;
  return (
    <Group label={label}>
      <div class="campaigns-choices">
        {all.map(([code, text]) => <CheckField key={code} name={name} data-choice={code} label={text} value={chosen.includes(code)} set={(on) => toggle(code, on)} />)}
      </div>
    </Group>
  );
}

interface PairsProps<T> extends FieldProps<Record<string, T>> {
  keyLabel: string;
  /** The only keys that can be chosen. */
  keys?: Option[];
  children(field: Omit<FieldProps<T>, "label">): VNode;
}

/** A table of values by key. It keeps its own rows, because a key may be empty or repeated while it is typed. */
export function Pairs<T>({ label, hint, name, pointer, value, set, keyLabel, keys, children }: PairsProps<T>): VNode {
  const [rows, setRows] = useState<[string, T?][]>(Object.entries(value ?? {}));
  function change(to: typeof rows): void {
    setRows(to);
    set(Object.fromEntries(to));
  }
  return (
    <Group label={label} hint={hint}>
      {rows.map(([key, entry], at) => {
        const error = key && rows.findIndex(([other]) => other === key) < at ? t("twice") : undefined;
        const field = { label: keyLabel, name: `${name}-${at}-key`, required: true, error, value: key, set: (to = "") => change(rows.with(at, [to, entry])) };
        return (
          <Part label={`${label} ${at + 1}`} remove={() => change(rows.toSpliced(at, 1))}>
            {keys?.length ? <SelectField {...field} options={[["", t("choose")], ...keys]} /> : <TextField {...field} />}
            {children({ name: `${name}-${at}-value`, pointer, required: true, value: entry, set: (to) => change(rows.with(at, [key, to])) })}
          </Part>
        );
      })}
      <AddPart id={`add-${name}`} label={t("add")} add={() => change([...rows, [""]])} />
    </Group>
  );
}
