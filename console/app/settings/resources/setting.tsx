// One setting, with the control that its schema and its key call for.

import type { VNode } from "preact";
import { visibleName } from "../../lib/text";
import { CheckField, durationMs, LinesField, NumberField, type Option, ParsedField, plain, SelectField, TextField, type Unit } from "../form";
import { queueOptions } from "./api";
import { type Form, placed, useForm } from "./context";
import { FileField } from "./files";
import { getAt, isTable, keysOf, listOf, textOf, textsOf } from "./json";
import { optional, t } from "./messages";
import { choicesOf, type Schema, schemaAt } from "./schema";
import { SecretField } from "./secret";

export interface SettingProps {
  at: string;
  /** A message; its hint is the message `LABEL-hint`. */
  label?: string;
  /** Instead of those messages. */
  text?: { label: string; hint?: string };
  required?: boolean;
  rows?: number;
  wide?: boolean;
  placeholder?: string;
  options?: Option[];
  /** The option for no value. */
  unset?: string;
  /** What the server assumes, where the schema does not say. */
  assumed?: boolean;
  /** Corrects a text, or each line of a list, as typed. */
  tidy?(typed: string): string;
  generate?: number;
}

const UNITS: Record<string, [Unit, number]> = { s: ["s", 1000], minutes: ["min", 60_000], hours: ["h", 3_600_000], days: ["d", 86_400_000] };

function optionsFor(form: Form, keys: string[], schema: Schema): Option[] | undefined {
  const key = keys.at(-1) ?? "";
  if (["queue", "people", "people_queue"].includes(key) || ["ai/queues", "voice/extensions"].includes(`${form.kind}/${keys.at(-2)}`)) return queueOptions(form.policy);
  if (key === "class" || key === "elder_class") return listOf(form.policy.class).map((one) => String(getAt(one, "/name"))).map((name) => [name, visibleName(name)]);
  if (key === "seat") return form.agents.map((agent) => [agent.seat, visibleName(agent.name)]);
  return choicesOf(schema)?.map((choice) => [choice, optional(`option-${key}-${choice}`) ?? optional(`option-${choice}`) ?? choice]);
}

function parseTable(typed: string): unknown {
  try {
    const value: unknown = JSON.parse(typed);
    return isTable(value) ? value : null;
  } catch {
    return null;
  }
}

export function Setting({ at, label: id = "", text, required, rows, wide, placeholder, unset, assumed, tidy, generate, ...rest }: SettingProps): VNode {
  const form = useForm();
  const [schema, keys, value] = [schemaAt(form.schema, at), keysOf(at), form.get(at)];
  const key = keys.at(-1) ?? "";
  const words = text ?? { label: t(id), hint: optional(`${id}-hint`) };
  const field = { ...words, ...placed(form, at), required, wide, placeholder, set: (to: unknown) => form.set(at, to) };
  const isNamed = !!schemaAt(form.schema, at.replace(/\/[^/]*$/, "")).properties;

  if (isNamed && ["ca_file", "logo_file", "prompt"].includes(key)) return <FileField at={at} {...words} accept={key === "prompt" ? ".wav" : undefined} />;
  if (isNamed ? key.endsWith("_file") : keys.at(-2)?.endsWith("_files")) {
    return <SecretField at={at} {...words} required={required} generate={generate} rows={keys.at(-2) === "dkim" ? 4 : undefined} />;
  }
  const options = rest.options ?? optionsFor(form, isNamed ? keys : [...keys.slice(0, -1), ""], schema);
  if (options) {
    const fallback = textOf(schema.default);
    const first: Option[] = fallback ? [] : [["", unset ?? t(required ? "choose" : "default")]];
    const set = (to?: string): void => form.set(at, to && schema.type === "integer" ? Number(to) : to);
    return <SelectField {...field} options={[...first, ...options]} value={value === undefined ? fallback : String(value)} set={set} />;
  }
  if (schema.type === "boolean") return <CheckField {...field} required={false} value={Boolean(value ?? schema.default ?? assumed)} />;
  if (schema.type === "integer" || schema.type === "number") {
    const [number, usual] = [value, schema.default].map((one) => (typeof one === "number" ? one : undefined));
    const [unit, ms] = (isNamed && UNITS[/_(s|minutes|hours|days)$/.exec(key)?.[1] ?? ""]) || [];
    if (!unit || !ms) {
      return <NumberField {...field} placeholder={placeholder ?? usual?.toString()} value={number} min={schema.minimum} max={schema.maximum} fraction={schema.type === "number"} set={(to) => (isNamed || to !== undefined) && form.set(at, to)} />;
    }
    // Without the marks that isolate a message's arguments, so that the text can be edited and read again.
    const format = (n: number): string => t(`amount-${unit}`, { n, digits: String(n) }).replace(/[\u2068\u2069]/g, "");
    const parse = (typed: string): number | null => {
      const amount = (durationMs(typed, unit) ?? NaN) / ms;
      return Number.isInteger(amount) && amount >= (schema.minimum ?? 0) && amount <= (schema.maximum ?? Infinity) ? amount : null;
    };
    const least = format(schema.minimum ?? 0);
    const expected = schema.maximum ? t("expected-amount-between", { least, most: format(schema.maximum) }) : t("expected-amount", { example: format(30) });
    return <ParsedField {...field} placeholder={placeholder ?? (usual === undefined ? undefined : format(usual))} value={number} {...{ parse, format, expected }} />;
  }
  if (schema.type === "array") {
    return <LinesField {...field} rows={rows ?? 2} value={value === undefined ? undefined : textsOf(value)} tidy={tidy} />;
  }
  if (schema.type === "object") {
    return <ParsedField {...field} rows={2} value={value} parse={parseTable} format={(one) => JSON.stringify(one)} expected={t("expected-json")} />;
  }
  // A named entry stays while its required value is retyped.
  const set = (to?: string): void => form.set(at, to ?? (!isNamed && required ? "" : undefined));
  const shared = { ...field, set, placeholder: placeholder ?? textOf(schema.default), value: textOf(value) };
  const correct = tidy ?? (schema.maxLength === 1 ? plain : undefined);
  return correct ? <ParsedField {...shared} parse={correct} format={String} expected="" /> : <TextField {...shared} rows={rows} />;
}
