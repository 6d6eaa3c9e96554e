// Controls that several parts of a guided form share: texts in two languages, routes, check lists and ordered lists.

import { ArrowDown, ArrowUp, Pencil } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useContext, useState } from "preact/hooks";
import { language } from "../../lib/language";
import { visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { binder, CheckField, type Option, SelectField, TextField } from "../form";
import { faultsAt, FormFaults } from "../form/faults";
import { queueOptions } from "../resources/api";
import { useForm } from "../resources/context";
import { AddButton, Box } from "../resources/groups";
import { namesIn, type Route, STANDARD_CLASSES, type Text } from "./definition";
import { t } from "./messages";

/** A part of the definition. `at` is its JSON pointer, which also names its controls. */
export interface PartProps<T> {
  at: string;
  value: T;
  set(value: T): void;
}

export const nameOf = (at: string): string => at.slice(1).replaceAll("/", "-");
export const shown = (text?: Text): string => visibleName(text?.[language.value] ?? text?.en ?? text?.zh ?? "");

export function bindPart<T extends object>({ at, value, set }: PartProps<T>) {
  return binder(value, set, nameOf(`${at}/`), at);
}

interface TextsProps {
  label: string;
  hint?: string;
  name: string;
  pointer?: string;
  value?: Text;
  set(value: Text): void;
  /** In at least one language. */
  required?: boolean;
  short?: boolean;
}

export function Texts({ label, hint, name, pointer, value = {}, set, required, short }: TextsProps): VNode {
  const bind = binder(value, set, `${name}-`, pointer);
  const field = (one: "en" | "zh"): VNode => (
    <TextField
      label={t(`text-in-${one}`, { label })} hint={one === "en" ? hint : undefined} rows={short ? undefined : 2} wide={false} bytes={short ? 100 : 800}
      required={required && one === language.value && !value.en && !value.zh} {...bind(one)}
    />
  );
  return <div class="guided-pair form-wide">{field("en")}{field("zh")}</div>;
}

export function RouteFields({ at, value, set }: PartProps<Route>): VNode {
  const [{ policy }, bind] = [useForm(), bindPart<Route>({ at, value, set })];
  const classes = [...new Set([...namesIn(policy, "class"), ...STANDARD_CLASSES.map(({ name }) => name)])].map((name): Option => [name, visibleName(name)]);
  const isDanger = at === "/danger";
  return (
    <div class="guided-pair form-wide">
      <SelectField label={t("route-queue")} options={[["", t(isDanger ? "as-unfinished" : "usual-queue")], ...queueOptions(policy)]} {...bind("queue")} />
      <SelectField label={t("route-class")} options={[["", t(isDanger ? "as-unfinished" : "same-class")], ...classes]} {...bind("class")} />
    </div>
  );
}

/** Values that are no longer among the options stay until they are unticked. */
export function Checks({ at, value, set, label, options }: PartProps<string[]> & { label: string; options: Option[] }): VNode {
  const gone = value.filter((name) => !options.some(([one]) => one === name)).map((name): Option => [name, visibleName(name)]);
  return (
    <div class="field form-wide" role="group" aria-label={label}>
      <span>{label}</span>
      <div class="row resource-checks">
        {[...options, ...gone].map(([name, text]) => (
          <CheckField key={name} label={text} data-choice={`${at}/${name}`} value={value.includes(name)} set={(on) => set(on ? [...value, name] : value.filter((one) => one !== name))} />
        ))}
      </div>
    </div>
  );
}

interface ListProps<T> extends PartProps<T[]> {
  title(row: T, number: number): string;
  addLabel: string;
  first: T;
  /** Where a new row goes; by default at the end. */
  addAt?: number;
  most: number;
  /** Whether only one row shows its fields at a time. */
  folds?: boolean;
  children(row: PartProps<T>, index: number): ComponentChildren;
}

export function OrderedList<T>({ at, value: rows, set, title, addLabel, first, addAt = rows.length, most, folds, children }: ListProps<T>): VNode {
  const [{ disabled }, faults] = [useForm(), useContext(FormFaults)];
  // `changes` renews the rows, so that what was typed into one never appears in its neighbour.
  const [{ open, changes }, setView] = useState({ open: rows.length === 1 ? 0 : -1, changes: 0 });
  function put(next: T[], opened: number): void {
    setView({ open: opened, changes: changes + 1 });
    set(next);
  }
  const move = (from: number, to: number): void => put(rows.with(from, rows[to]).with(to, rows[from]), open === from ? to : open === to ? from : open);
  function row(value: T, index: number): VNode {
    const own = `${at}/${index}`;
    const isOpen = !folds || disabled || open === index || faultsAt(faults, own).length > 0;
    const actions = !disabled && (
      <>
        {!isOpen && <Button small kind="quiet" icon={Pencil} data-open={own} onClick={() => setView({ open: index, changes })}>{t("edit")}</Button>}
        {index > 0 && <IconButton small icon={ArrowUp} data-up={own} label={t("row-up")} onClick={() => move(index, index - 1)} />}
        {index < rows.length - 1 && <IconButton small icon={ArrowDown} data-down={own} label={t("row-down")} onClick={() => move(index, index + 1)} />}
      </>
    );
    return (
      <Box key={index} title={title(value, index + 1)} actions={actions} remove={!disabled && (() => put(rows.toSpliced(index, 1), -1))}>
        {isOpen && <div class="fields form-wide" key={changes} data-row={own}>{children({ at: own, value, set: (to) => set(rows.with(index, to)) }, index)}</div>}
      </Box>
    );
  }
  return <>{rows.map(row)}{rows.length < most && <AddButton id={at} label={addLabel} add={() => put(rows.toSpliced(addAt, 0, first), addAt)} />}</>;
}
