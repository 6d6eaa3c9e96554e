// Settings that hold several things: lists of tables, tables by name, sets of names and optional parts.

import { ArrowUp, Plus, Trash2 } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { isComposing, visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { CheckField, type Option, plain, Section } from "../form";
import { useForm } from "./context";
import type { Draft } from "./draft";
import { below, listOf, setAt, type Table, tableOf, textsOf } from "./json";
import { optional, t } from "./messages";

interface BoxProps {
  title: string;
  hint?: string;
  actions?: ComponentChildren;
  remove?: false | (() => void);
  children?: ComponentChildren;
}

/** A framed part of a form. */
export function Box({ title, hint, actions, remove, children }: BoxProps): VNode {
  return (
    <div class="resource-box form-wide stack" role="group" aria-label={title}>
      <div class="row">
        <div class="grow heading"><h3>{title}</h3>{hint && <p class="hint">{hint}</p>}</div>
        {actions}
        {remove && <IconButton small icon={Trash2} data-drop label={t("remove-named", { name: title })} onClick={remove} />}
      </div>
      {children && <div class="fields">{children}</div>}
    </div>
  );
}

export function AddButton({ id, label, add }: { id: string; label: string; add(): void }): VNode | null {
  return useForm().disabled ? null : <div class="form-wide"><Button small icon={Plus} data-add={id} onClick={add}>{label}</Button></div>;
}

/** Marks that a list or table has controls to add and remove its entries, while "Advanced" may still have more of each entry. */
export const structureOf = (at: string): string => `${at}#`;

interface RowsProps {
  at: string;
  title(number: number): string;
  addLabel: string;
  first?: Table;
  /** Their order matters, so they can be moved. */
  ordered?: boolean;
  children(at: string): ComponentChildren;
}

export function Rows({ at, title, addLabel, first = {}, ordered, children }: RowsProps): VNode {
  const form = useForm();
  const rows = listOf(form.get(at));
  // After a removal or a move, what was typed into a row must not appear in the next one.
  const shifts = useRef(0);
  form.shown.add(structureOf(at));
  function remove(index: number): void {
    shifts.current += 1;
    form.set(below(at, index), undefined);
  }
  function raise(index: number): void {
    shifts.current += 1;
    form.set(at, rows.with(index - 1, rows[index]).with(index, rows[index - 1]));
  }
  const raiser = (index: number): ComponentChildren => ordered && index > 0 && !form.disabled && (
    <IconButton small icon={ArrowUp} data-raise label={t("raise-named", { name: title(index + 1) })} onClick={() => raise(index)} />
  );
  return (
    <>
      {rows.map((_, index) => (
        <Box key={`${shifts.current}/${index}`} title={title(index + 1)} actions={raiser(index)} remove={!form.disabled && (() => remove(index))}>
          {children(below(at, index))}
        </Box>
      ))}
      <AddButton id={at} label={addLabel} add={() => form.set(at, [...rows, first])} />
    </>
  );
}

interface EntriesProps {
  at: string;
  title(key: string): string;
  /** The label of the field that names a new entry. */
  keyLabel: string;
  /** The only names that are possible. */
  keys?: string[];
  first: unknown;
  /** Entries that have a control elsewhere. */
  except?: Set<string>;
  children(at: string, key: string): ComponentChildren;
}

export function Entries({ at, title, keyLabel, keys, first, except, children }: EntriesProps): VNode {
  const form = useForm();
  const [typed, setTyped] = useState("");
  const used = Object.keys(tableOf(form.get(at)));
  form.shown.add(structureOf(at));
  function add(key: string): void {
    if (key && !used.includes(key)) form.set(below(at, key), first);
    setTyped("");
  }
  function enter(event: KeyboardEvent): void {
    if (event.key !== "Enter" || isComposing(event)) return;
    event.preventDefault();
    add(plain(typed));
  }
  return (
    <>
      {used.filter((key) => !except?.has(below(at, key))).map((key) => (
        <Box key={key} title={title(visibleName(key))} remove={!form.disabled && (() => form.set(below(at, key), undefined))}>{children(below(at, key), key)}</Box>
      ))}
      {!form.disabled && (
        <div class="row form-wide" role="group" aria-label={keyLabel} data-entries={at}>
          {keys ? (
            <>
              <span class="hint">{keyLabel}</span>
              {keys.map((key) => !used.includes(key) && <Button small key={key} data-key={key} onClick={() => add(key)}>{key}</Button>)}
            </>
          ) : (
            <>
              <input aria-label={keyLabel} placeholder={keyLabel} value={typed} onInput={(event) => setTyped(event.currentTarget.value)} onKeyDown={enter} />
              <Button icon={Plus} data-add={at} disabled={!typed.trim()} onClick={() => add(plain(typed))}>{t("add")}</Button>
            </>
          )}
        </div>
      )}
    </>
  );
}

/** A list of names, as check boxes. Names that are not among the options stay. */
export function Choices({ at, label, options }: { at: string; label: string; options: Option[] }): VNode | null {
  const form = useForm();
  const chosen = textsOf(form.get(at));
  const all = [...options, ...chosen.filter((name) => !options.some(([one]) => one === name)).map((name): Option => [name, name === "*" ? t("all") : visibleName(name)])];
  form.shown.add(at);
  function toggle(name: string, on: boolean): void {
    const names = on ? [...chosen, name] : chosen.filter((one) => one !== name);
    form.set(at, names.length > 0 ? names : undefined);
  }
  if (all.length === 0) return null;
  return (
    <div class="field form-wide" role="group" aria-label={t(label)}>
      <span>{t(label)}</span>
      <div class="row resource-checks">
        {all.map(([name, text]) => <CheckField key={name} label={text} data-choice={`${at}/${name}`} disabled={form.disabled} value={chosen.includes(name)} set={(on) => toggle(name, on)} />)}
      </div>
      {t.has(`${label}-hint`) && <small class="hint">{t(`${label}-hint`)}</small>}
    </div>
  );
}

/** A table that is switched on by being there. Switching it off and on again keeps what was typed. */
export function Switched({ at, label, first = {}, children }: { at: string; label: string; first?: Table; children: ComponentChildren }): VNode {
  const form = useForm();
  const value = form.get(at);
  const last = useRef<unknown>(first);
  if (value !== undefined) last.current = value;
  form.shown.add(value === undefined ? at : structureOf(at));
  return (
    <>
      <CheckField
        wide label={t(label)} hint={optional(`${label}-hint`)} data-switch={at} disabled={form.disabled}
        value={value !== undefined} set={(on) => form.set(at, on ? last.current : undefined)}
      />
      {value !== undefined && children}
    </>
  );
}

/** A card of fields. Its title is the message `ID`, and its lead `ID-hint`. */
export const Part = ({ id, children }: { id: string; children: ComponentChildren }): VNode => (
  <Section id={id} title={t(id)} lead={optional(`${id}-hint`)}><div class="fields">{children}</div></Section>
);

/** A question whose answer is not a setting. Its kind acts on it when saving. */
export function Question({ choice, name = choice, label }: { choice: string; name?: string; label: string }): VNode {
  const { draft, change } = useForm();
  const set = (isOn: boolean): void => change((now) => ({ ...now, choices: setAt(now.choices, `/${choice}`, isOn || undefined) as Draft["choices"] }));
  return <CheckField wide name={name} label={t(label)} hint={t(`${label}-hint`)} value={draft.choices[choice]} set={set} />;
}
