// Controls of the schedule's forms: times of day, lengths, several choices, and lists of rows.

import { Plus, Trash2 } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { visibleName } from "../../lib/text";
import { type FieldProps, type Option, ParsedField, parseNumber, parseTime, plain } from "../../settings/form";
import { Button, IconButton } from "../../ui/button";
import { weekdayName } from "../time";
import { t } from "./messages";

export const TimeField = (props: FieldProps<string>): VNode => <ParsedField {...props} parse={parseTime} format={String} expected={t("expected-time")} />;

export const lengthText = (minutes: number): string => `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, "0")}`;

/** Minutes, from `8:30`, `8.5` or `8,5`. */
export function parseLength(typed: string): number | null {
  const [, hours, minutes] = /^(\d+):([0-5]\d)$/.exec(plain(typed)) ?? [];
  const length = hours ? Number(hours) * 60 + Number(minutes) : Math.round((parseNumber(plain(typed).replace(",", ".")) ?? -1) * 60);
  return length >= 0 && length <= 1440 ? length : null;
}

export const STEP_MIN = 5;

/** Its value and limits are in minutes. The server would name them so, but the field reads in hours. */
export function LengthField({ min, max, ...props }: FieldProps<number> & { min: number; max: number }): VNode {
  const { value } = props;
  const expected = min > max ? t("no-room") : t("expected-length", { min: lengthText(min), max: lengthText(max) });
  const isWrong = typeof value === "number" && (value < min || value > max || value % STEP_MIN !== 0);
  return <ParsedField {...props} parse={parseLength} format={lengthText} expected={expected} error={isWrong ? expected : undefined} />;
}

export const namedOptions = (names: string[]): Option[] => names.map((name) => [name, visibleName(name)]);

interface ChoicesProps<Value> {
  label: string;
  name: string;
  value?: Value[];
  set(value: Value[]): void;
}

export function Choices<Value>({ label, name, options, value = [], set }: ChoicesProps<Value> & { options: (readonly [Value, string])[] }): VNode {
  const toggle = (one: Value): void => set(options.map(([each]) => each).filter((each) => (each === one) !== value.includes(each)));
  return (
    <fieldset class="form-plain form-wide schedule-choices">
      <legend>{label}</legend>
      {options.map(([one, text]) => (
        <label key={text}><input type="checkbox" name={name} value={String(one)} checked={value.includes(one)} onChange={() => toggle(one)} /><bdi>{text}</bdi></label>
      ))}
    </fieldset>
  );
}

export const Weekdays = (props: ChoicesProps<number>): VNode => <Choices {...props} options={[0, 1, 2, 3, 4, 5, 6].map((at) => [at, weekdayName(at)] as const)} />;

interface RowsProps<Row> {
  name: string;
  title: string;
  hint?: string;
  add: string;
  value?: Row[];
  set(rows: Row[]): void;
  fresh(): Row;
  children(row: Row, change: (row: Row) => void, at: number): ComponentChildren;
}

/** A list that can grow and shrink, with the fields of one entry on each line. */
export function Rows<Row>({ name, title, hint, add, value = [], set, fresh, children }: RowsProps<Row>): VNode {
  return (
    <div class="schedule-rows" role="group" aria-label={title}>
      <div><h3>{title}</h3>{hint && <p class="hint">{hint}</p>}</div>
      {value.map((row, at) => (
        <div class="schedule-row">
          <div class="fields grow">{children(row, (changed) => set(value.with(at, changed)), at)}</div>
          <IconButton icon={Trash2} label={t("remove")} data-remove={name} onClick={() => set(value.toSpliced(at, 1))} />
        </div>
      ))}
      <Button small icon={Plus} data-add={name} onClick={() => set([...value, fresh()])}>{add}</Button>
    </div>
  );
}
