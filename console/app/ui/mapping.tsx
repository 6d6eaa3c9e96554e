// Maps a file's columns to roles, and its unknown cell values to meanings. The caller names both.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import en from "../../l10n/en/mapping.ftl";
import zh from "../../l10n/zh/mapping.ftl";
import { messages } from "../lib/language";
import { visibleName } from "../lib/text";
import { Button } from "./button";
import { Table } from "./layout";

const t = messages({ en, zh });

export type Choice = readonly [value: string, label: string];

export interface MappedColumn {
  /** Empty in a file without a header. */
  header: string;
  examples: string[];
  /** Empty if it has none. */
  role: string;
  /** Whether a column without a role may still be recognised. */
  isUndecided?: boolean;
  /** Shown beside the role, such as a unit. */
  note?: string;
}

export interface UnknownValues {
  column: string;
  values: string[];
  meanings: Choice[];
  /** Called once every value has a meaning. */
  onExplain(meanings: [value: string, meaning: string][]): void;
}

interface Props {
  id: string;
  columns: MappedColumn[];
  roles: Choice[];
  /** The empty role ignores the column. */
  onRole(at: number, role: string): void;
  unknown?: UnknownValues | null;
  disabled?: boolean;
}

const options = (choices: Choice[]): VNode[] => choices.map(([value, label]) => <option key={value} value={value}>{label}</option>);

/** No meaning is preselected, because a wrong guess would change which rows count. */
function Values({ id, column, values, meanings, onExplain, disabled }: UnknownValues & Pick<Props, "id" | "disabled">): VNode {
  const [chosen, setChosen] = useState(values.map(() => ""));
  const title = t("unknown-values", { column: visibleName(column) });
  const meaning = (value: string, at: number): VNode => (
    <select aria-label={t("meaning-of", { value: visibleName(value) })} data-value={value} value={chosen[at]} disabled={disabled}
      onChange={(event) => setChosen(chosen.with(at, event.currentTarget.value))}>
      {options([["", t("choose")], ...meanings])}
    </select>
  );
  return (
    <div class="stack" id={id}>
      <strong>{title}</strong>
      <Table caption={title} rows={[...values.entries()]} columns={[
        { label: t("value"), cell: ([, value]) => <bdi>{visibleName(value)}</bdi> },
        { label: t("meaning"), cell: ([at, value]) => meaning(value, at) },
      ]} />
      <div class="row">
        <Button kind="primary" disabled={disabled || chosen.includes("")} onClick={() => onExplain(values.map((value, at) => [value, chosen[at]]))}>{t("use-meanings")}</Button>
      </div>
    </div>
  );
}

export function Mapping({ id, columns, roles, onRole, unknown, disabled }: Props): VNode {
  const titleOf = (at: number): string => visibleName(columns[at].header) || t("column-numbered", { n: at + 1 });
  function roleCell(at: number): VNode {
    const { role, isUndecided, note } = columns[at];
    const other: Choice[] = role && !roles.some(([one]) => one === role) ? [[role, visibleName(role)]] : [];
    return (
      <div class="row">
        <select aria-label={t("use-of", { column: titleOf(at) })} data-column={at} value={role} disabled={disabled} onChange={(event) => onRole(at, event.currentTarget.value)}>
          {options([["", t(isUndecided ? "detect" : "not-used")], ...roles, ...other])}
        </select>
        {note && <span class="hint">{note}</span>}
      </div>
    );
  }
  return (
    <>
      {unknown && <Values key={JSON.stringify([unknown.column, unknown.values])} id={`${id}-values`} disabled={disabled} {...unknown} />}
      <Table id={id} caption={t("columns")} rows={[...columns.keys()]} columns={[
        { label: t("column"), cell: (at) => <strong><bdi>{titleOf(at)}</bdi></strong> },
        { label: t("first-values"), cell: (at) => <bdi class="hint">{visibleName(columns[at].examples.join(" · "))}</bdi> },
        { label: t("used-as"), cell: roleCell },
      ]} />
    </>
  );
}
