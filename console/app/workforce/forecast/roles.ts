// A planner's choice of what a column holds, as the options `--map`, `--columns` and `--from`.

import type { Schemas } from "../api";

export type Reading = Schemas["WorkforceReading"] & Partial<Pick<Schemas["WorkforceData"], "values" | "chat">>;

/** A file's options, with those that the API keeps beside them. */
export const readingOf = ({ reading, values, chat }: Schemas["WorkforceData"]): Reading => ({ ...reading, values, chat });
export type Found = Pick<Schemas["WorkforceDataFound"], "columns" | "format" | "is_call_log">;
export type FileColumn = Schemas["WorkforceDataColumn"];

export const INTERVAL_ROLES = [
  "interval_start", "date", "time", "queue", "channel", "offered", "handled", "abandoned", "aht", "avg_talk", "avg_hold", "avg_wrap",
  "handle_s", "talk_s", "hold_s", "wrap_s", "interval_min", "interval_s",
];
export const LOG_ROLES = [
  "time", "date", "class", "direction", "outcome", "wait_s", "answered", "ended", "handle_s", "talk_s", "hold_s", "wrap_s", "total_s", "agent", "customer",
];
const SKIPPED = "-";

/** Commas separate the values of an option, and do not matter in a name. */
const nameOf = (column: FileColumn): string => (column.name === SKIPPED ? column.header : column.name).replaceAll(",", " ");
const split = (pair: string): [string, string] => [pair.slice(0, pair.indexOf("=")), pair.slice(pair.indexOf("=") + 1)];

/** What the reader used it as, or else what the planner chose: a refused file has no roles. */
export function roleOf(reading: Reading, column: FileColumn): string {
  const chosen = reading.map?.map(split).find(([, name]) => name === nameOf(column))?.[0];
  return column.role ?? chosen ?? (!column.header && column.name !== SKIPPED ? column.name : "");
}

/** The empty role ignores the column. */
export function withRole(reading: Reading, { columns, format }: Found, at: number, role: string): Reading {
  // A vendor's format has fixed columns, so its roles are kept by name in the generic one.
  const isVendor = !!format && format !== "generic";
  const next = { ...reading, format: isVendor ? "generic" : reading.format };
  const unless = (own: string): string => (own === role ? "" : own);
  if (columns.every((column) => !column.header)) {
    return { ...next, map: [], columns: columns.map((column, index) => (index === at ? role : unless(roleOf(reading, column))) || SKIPPED) };
  }
  const names = columns.map((column, index) => {
    if (index === at) return role ? nameOf(column) || role : SKIPPED;
    return column.name === SKIPPED ? SKIPPED : nameOf(column) || SKIPPED;
  });
  const kept = isVendor
    ? columns.filter((column) => INTERVAL_ROLES.includes(column.role ?? "")).map((column) => [column.role, nameOf(column)])
    : (reading.map ?? []).map(split);
  const pairs = [...kept.filter(([own, name]) => own !== role && name !== nameOf(columns[at])), ...(role ? [[role, names[at]]] : [])];
  const isRenamed = names.some((name, index) => (name === SKIPPED) === !!columns[index].header);
  return { ...next, map: pairs.map((pair) => pair.join("=")), columns: isRenamed ? names : [] };
}
