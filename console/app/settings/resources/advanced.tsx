// Every setting that the form above has no control for, generated from the kind's schema.

import type { VNode } from "preact";
import { language } from "../../lib/language";
import { useContext } from "preact/hooks";
import { visibleName } from "../../lib/text";
import { Advanced } from "../form";
import { type Form, ShownContext, useForm } from "./context";
import { AddButton, Box, Entries, Rows, structureOf } from "./groups";
import { below, keysOf, tableOf } from "./json";
import { optional, t } from "./messages";
import { choicesOf, type Schema, schemaAt } from "./schema";
import { Setting } from "./setting";

/** The server assigns these. */
const ASSIGNED = ["/name", "/account", "/seat"];

function labelOf(at: string): string {
  const [key = "", parent] = keysOf(at).reverse();
  return optional(`key-${parent}-${key}`) ?? optional(`key-${key}`) ?? key.replaceAll("_", " ").replace(/^./, (first) => first.toUpperCase());
}

/** The schema describes the configuration file, where secrets and files are paths, and only in English. */
function hintOf(at: string, { description }: Schema): string | undefined {
  return /_files?$/.test(at) || language.value !== "en" ? optional(`key-${keysOf(at).at(-1)}-hint`) : description?.replaceAll("\n", " ").replace(/[`\\]/g, "");
}

const firstOf = (schema: Schema): unknown => (schema.type === "object" ? {} : (choicesOf(schema)?.[0] ?? (schema.type === "integer" ? 1 : "")));

function fieldsOf(form: Form, at: string, skipped: Set<string>): VNode[] {
  const schema = schemaAt(form.schema, at);
  const isThere = !!at && form.get(at) !== undefined;
  const fields = Object.keys(schema.properties ?? {}).flatMap((key) => partOf(form, below(at, key), skipped, isThere && schema.required?.includes(key)) ?? []);
  return [...fields.filter((one) => one.type === Setting), ...fields.filter((one) => one.type !== Setting)];
}

function partOf(form: Form, at: string, skipped: Set<string>, required?: boolean, title = labelOf(at)): VNode | null {
  if (skipped.has(at)) return null;
  const schema = schemaAt(form.schema, at);
  const [hint, value] = [hintOf(at, schema), form.get(at)];
  const isBegun = [...skipped].some((one) => one.startsWith(`${at}/`) || one === structureOf(at));
  const box = (fields: VNode[]): VNode | null => (fields.length > 0 ? <Box key={at} title={title}>{fields}</Box> : null);
  if (schema.properties) {
    if (isBegun) return box(fieldsOf(form, at, skipped));
    if (value === undefined && form.disabled) return null;
    return (
      <Box key={at} title={title} hint={hint} remove={value !== undefined && !form.disabled && (() => form.set(at, undefined))}>
        {value === undefined ? <AddButton id={at} label={t("set-up")} add={() => form.set(at, {})} /> : fieldsOf(form, at, skipped)}
      </Box>
    );
  }
  const entry = schemaAt(form.schema, `${at}/0`);
  const isList = schema.type === "array" && !!entry.properties;
  if (!isList && typeof schema.additionalProperties !== "object") return <Setting key={at} at={at} required={required} text={{ label: title, hint }} />;
  const numbered = (number: number): string => `${title} ${number}`;
  if (skipped.has(structureOf(at))) {
    return box(Object.keys(value ?? {}).flatMap((key) => partOf(form, below(at, key), skipped, false, isList ? numbered(Number(key) + 1) : visibleName(key)) ?? []));
  }
  if (form.disabled && Object.keys(isList ? (value ?? []) : tableOf(value)).length === 0) return null;
  const inner = (one: string): VNode | VNode[] =>
    entry.properties ? fieldsOf(form, one, skipped) : <Setting at={one} required generate={48} text={{ label: t(entry.type === "integer" ? "level" : "value") }} />;
  return (
    <Box key={at} title={title} hint={hint}>
      {isList ? <Rows at={at} title={numbered} addLabel={t("add")}>{inner}</Rows> : <Entries at={at} title={String} keyLabel={t("name")} first={firstOf(entry)} except={skipped}>{inner}</Entries>}
    </Box>
  );
}

export function AdvancedSettings({ fileOnly = [] }: { fileOnly?: string[] }): VNode | null {
  const form = useForm();
  const shown = [...(useContext(ShownContext)?.value.values() ?? [])].flat();
  const fields = shown.length > 0 ? fieldsOf(form, "", new Set([...shown, ...ASSIGNED, ...fileOnly])) : [];
  if (fields.length === 0) return null;
  return (
    <ShownContext.Provider value={null}>
      <Advanced id="advanced" lead={t("advanced-lead")}><div class="fields">{fields}</div></Advanced>
    </ShownContext.Provider>
  );
}
