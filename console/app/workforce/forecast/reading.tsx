// How a history file was understood, and the controls that correct it.

import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { submitted } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Advanced, binder, CheckField, LinesField, NumberField, type Option, SelectField, TextField } from "../../settings/form";
import { Button } from "../../ui/button";
import { Card } from "../../ui/layout";
import { Mapping, type UnknownValues } from "../../ui/mapping";
import type { Schemas } from "../api";
import { t } from "./messages";
import { Lines } from "./parts";
import { INTERVAL_ROLES, LOG_ROLES, type Reading, readingOf, roleOf, withRole } from "./roles";

interface Props {
  file: Schemas["WorkforceData"];
  busy: boolean;
  /** Reads the file again with other options. */
  apply(reading: Reading): void;
}

const DURATIONS = ["aht", "avg_talk", "avg_hold", "avg_wrap", "handle_s", "talk_s", "hold_s", "wrap_s", "wait_s", "total_s"];
const UNITS: Record<number, string> = { 1: "ms", 1_000: "s", 60_000: "min", 3_600_000: "h" };
const FORMATS: Option[] = [["genesys", "Genesys Cloud"], ["calabrio", "Calabrio"], ["iex", "NICE IEX"], ["connect-history", "Amazon Connect"]];
const ENCODINGS = ["utf-8", "utf-16", "gb18030", "big5", "shift_jis", "windows-1252"];

const choices = (name: string, values: string[]): Option[] => [["", t("detect")], ...values.map((value): Option => [value, t(`choice-${name}-${value}`)])];

export const zoneOptions = (): Option[] => [...new Set(["UTC", ...Intl.supportedValuesOf("timeZone")])].map((zone) => [zone, zone]);

function remedyText({ option, values }: Schemas["WorkforceReadingRemedy"]): string {
  if (option === "skip-bad") return t("skip-bad");
  const isChoice = ["dates", "decimal", "unit", "hour"].includes(option);
  const named = (value: string): string =>
    value.replace(/(^|,)(date|time|offered|aht|wait_s|handle_s)=/g, (_, comma: string, role: string) =>
      `${comma && " · "}${t(role.endsWith("_s") ? `log-${role}` : `holds-${role}`)}: `);
  const parts = values.map(named);
  if (option === "interval") parts.splice(-1, 1, `${t("reading-interval")}: ${values.at(-1)}`);
  if (isChoice) parts.splice(-1, 1, `${t(`reading-${option}`)}: ${t(`choice-${option}-${values.at(-1)}`)}`);
  return visibleName(parts.join(" · "));
}

export function Problems({ file, busy, apply }: Props): VNode | null {
  if (file.problems.length === 0) return null;
  return (
    <div class="notice bad stack" id="data-problems" role="alert">
      <strong>{t("unreadable")}</strong>
      <Lines lines={file.problems} />
      <p>{file.found.unknown_values ? t("explain-below") : t(file.found.remedies.length > 0 ? "choose-remedy" : "correct-below")}</p>
      <div class="row">
        {file.found.remedies.map((remedy) => <Button data-remedy={remedy.option} disabled={busy} onClick={() => apply(remedy.reading)}>{remedyText(remedy)}</Button>)}
      </div>
    </div>
  );
}

export function Columns({ file, busy, apply }: Props): VNode | null {
  const { found, summary } = file;
  const reading = readingOf(file);
  const roles = found.is_call_log ? LOG_ROLES.map((one): Option => [one, t(`log-${one}`)]) : INTERVAL_ROLES.map((one): Option => [one, t(`holds-${one}`)]);
  const columns = found.columns.map((column) => {
    const role = roleOf(reading, column);
    const note = DURATIONS.includes(role) ? t(`choice-unit-${UNITS[column.unit_ms ?? 1_000] ?? "s"}`) : undefined;
    return { ...column, role, note, isUndecided: !summary.is_readable && column.name !== "-" };
  });
  const asked = found.unknown_values;
  const unknown: UnknownValues | null | undefined = asked && {
    ...asked,
    meanings: asked.meanings.map((one) => [one, t.has(`meaning-${one}`) ? t(`meaning-${one}`) : one]),
    onExplain: (meanings) => apply({ ...reading, values: [...(reading.values ?? []), ...meanings.map(([value, meaning]) => `${asked.column}:${value}=${meaning}`)] }),
  };
  if (found.columns.length === 0) return null;
  return (
    <Card title={t("columns")} lead={t(found.is_call_log ? "columns-of-log" : "columns-of-intervals")}>
      <Mapping key={summary.id} id="data-columns" columns={columns} roles={roles} unknown={unknown} disabled={busy} onRole={(at, role) => apply(withRole(reading, found, at, role))} />
      {found.is_call_log && (
        <CheckField id="data-chat" label={t("reading-chat")} hint={t("option-hint", { flag: "--chat" })} value={reading.chat} disabled={busy} set={(chat) => apply({ ...reading, chat })} />
      )}
      <div class="fields">
        <SelectField id="data-zone" label={t("zone")} hint={t("zone-hint")} options={zoneOptions()} value={reading.zone} disabled={busy}
          set={(zone) => zone && apply({ ...reading, zone })} />
        <SelectField id="data-unit" label={t("reading-unit")} hint={t("option-hint", { flag: "--unit" })} options={choices("unit", Object.values(UNITS))}
          value={reading.unit} disabled={busy} set={(value) => apply({ ...reading, unit: value })} />
        <SelectField id="data-dates" label={t("reading-dates")} hint={t("option-hint", { flag: "--dates" })} options={choices("dates", ["dmy", "mdy", "ymd"])}
          value={reading.dates} disabled={busy} set={(dates) => apply({ ...reading, dates })} />
      </div>
    </Card>
  );
}

export function MoreOptions({ file, busy, apply }: Props): VNode {
  const [reading, setReading] = useState(readingOf(file));
  useEffect(() => setReading(readingOf(file)), [file.summary.id, file.revision]);
  const bind = binder(reading, setReading);
  // Errors name the command line's options.
  const flag = (name: string): { hint: string } => ({ hint: t("option-hint", { flag: `--${name}` }) });
  return (
    <Advanced id="data-options" title={t("more-options")}>
      {file.details.length > 0 && <div class="hint"><Lines lines={file.details} /></div>}
      <form class="stack" onSubmit={submitted(() => apply(reading))}>
        <div class="fields">
          <SelectField label={t("reading-format")} {...flag("from")} options={[...choices("format", ["generic"]), ...FORMATS]} {...bind("format")} />
          <TextField label={t("reading-sheet")} {...flag("sheet")} placeholder={t("detect")} {...bind("sheet")} />
          <SelectField label={t("reading-encoding")} {...flag("encoding")} options={[["", t("detect")], ...ENCODINGS.map((one): Option => [one, one])]} {...bind("encoding")} />
          <SelectField label={t("reading-decimal")} {...flag("decimal")} options={choices("decimal", ["point", "comma"])} {...bind("decimal")} />
          <NumberField label={t("reading-interval")} {...flag("interval")} min={1} max={1440} placeholder={t("detect")} {...bind("interval_min")} />
          <SelectField label={t("reading-hour")} {...flag("hour")} options={choices("hour", ["first", "second", "both"])} {...bind("hour")} />
        </div>
        <LinesField label={t("reading-filters")} hint={t("reading-filters-hint")} rows={2} {...bind("filters")} />
        <LinesField label={t("reading-values")} hint={t("reading-values-hint")} rows={2} {...bind("values")} />
        <CheckField label={t("skip-bad")} {...flag("skip-bad")} {...bind("skip_bad")} />
        <CheckField label={t("sparse")} {...flag("sparse")} {...bind("sparse")} />
        <div class="row">
          <Button type="submit" disabled={busy}>{t("read-again")}</Button>
          <Button kind="quiet" disabled={busy} onClick={() => apply({ zone: reading.zone })}>{t("detect-all")}</Button>
        </div>
      </form>
    </Advanced>
  );
}
