// Lets the reader say what a list's columns and values mean, and keeps such mappings in the browser.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { tenant } from "../api/session";
import { locale } from "../lib/language";
import { browserStore } from "../lib/storage";
import { Advanced, Copy, SelectField, TextField } from "../settings/form";
import { Button } from "../ui/button";
import { type Choice, Mapping, type UnknownValues } from "../ui/mapping";
import type { Import } from "./api";
import { named } from "./fields";
import { t, word } from "./messages";

/** As the API takes it. */
export interface ListMapping {
  columns?: Record<string, string>;
  values?: Record<string, Record<string, string>>;
}

interface Props {
  hasRows?: boolean;
  /** Absent while the file is being checked. */
  columns?: Import["columns"];
  mapping: ListMapping;
  set(mapping: ListMapping): void;
}

const ADDRESS_USES = ["address", "country", "area_code"];
const ROW_USES = [...ADDRESS_USES, "key", "customer", "zone", "consent", "consent_source", "consent_at", "opt_out", "status", "attribute"];
const LETTERS = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];

function meaningsOf(use?: string | null): Choice[] {
  if (use === "zone") return Intl.supportedValuesOf("timeZone").map((zone) => [zone, zone]);
  if (use !== "country") return ["allow", "consent", "refuse", "do_not_call", "skip"].map((meaning) => [meaning, word("meaning", meaning)]);
  const names = new Intl.DisplayNames(locale(), { type: "region", fallback: "none" });
  const codes = LETTERS.flatMap((first) => LETTERS.map((second) => first + second));
  // Former codes have the names of their successors.
  const current = codes.filter((code) => names.of(code) && new Intl.Locale(`und-${code}`).region === code);
  return current.map((code): Choice => [code, names.of(code) ?? code]).sort(([, a], [, b]) => a.localeCompare(b, locale()));
}

function Saved({ hasRows, mapping, set }: Props): VNode {
  const prefix = `list-mapping.${tenant.peek()}.${hasRows ? "rows" : "do-not-call"}.`;
  const read = (): string[] => [...new Set(browserStore.keys())].filter((key) => key.startsWith(prefix) && browserStore.get(key)).map((key) => key.slice(prefix.length)).sort();
  const [names, setNames] = useState(read);
  const [name, setName] = useState<string>();
  const json = JSON.stringify(mapping);
  const chosen = names.find((one) => browserStore.get(prefix + one) === json);
  function store(as: string, value: string | null): void {
    browserStore.set(prefix + as, value);
    setNames(read());
  }
  return (
    <>
      {names.length > 0 && (
        <SelectField name="saved-mapping" label={t("mapping-saved")} options={[["", t("automatic")], ...named(names)]} value={chosen}
          set={(to) => set(JSON.parse((to && browserStore.get(prefix + to)) || "{}") as ListMapping)} />
      )}
      {json !== "{}" && (
        <>
          <TextField name="mapping-name" label={t("mapping-name")} value={name} set={setName} />
          <div class="row">
            <Button id="mapping-save" disabled={!name} onClick={() => name && store(name, json)}>{t("mapping-save")}</Button>
            {chosen && <Button id="mapping-forget" kind="quiet" onClick={() => store(chosen, null)}>{t("mapping-forget")}</Button>}
            <Button id="mapping-reset" kind="quiet" onClick={() => set({})}>{t("mapping-reset")}</Button>
          </div>
          <Advanced title={t("mapping-json")}><Copy id="mapping-json" label={t("mapping-json")} text={json} /></Advanced>
        </>
      )}
    </>
  );
}

export function ColumnMapping(props: Props): VNode {
  const { hasRows, columns = [], mapping, set } = props;
  const roles = (hasRows ? ROW_USES : ADDRESS_USES).map((use): Choice => [use, word("column", use)]);
  const shown = columns.map(({ name, examples, used_as }) => ({
    header: name,
    examples,
    role: used_as === "ignore" ? "" : (used_as ?? "?"),
    note: used_as ? undefined : t("column-undecided"),
  }));
  const asked = columns.find((column) => column.used_as && column.unmapped_values.length > 0);
  const unknown: UnknownValues | undefined = asked && {
    column: asked.name,
    values: asked.unmapped_values,
    meanings: meaningsOf(asked.used_as),
    onExplain: (meanings) => set({ ...mapping, values: { ...mapping.values, [asked.name]: { ...mapping.values?.[asked.name], ...Object.fromEntries(meanings) } } }),
  };
  const onRole = (at: number, role: string): void => set({ ...mapping, columns: { ...mapping.columns, [columns[at].name]: role || "ignore" } });
  return (
    <>
      {columns.length > 0 && <Mapping id="import-columns" columns={shown} roles={roles} unknown={unknown} onRole={onRole} />}
      <Saved {...props} />
    </>
  );
}
