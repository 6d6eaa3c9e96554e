// JSON documents: reading and changing by pointer, merging two edits, and writing as TOML.

export type Table = Record<string, unknown>;

export const isTable = (value: unknown): value is Table => typeof value === "object" && value !== null && !Array.isArray(value);
export const tableOf = (value: unknown): Table => (isTable(value) ? value : {});
export const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
export const textOf = (value: unknown): string | undefined => (typeof value === "string" ? value : undefined);
export const textsOf = (value: unknown): string[] => listOf(value).filter((one) => typeof one === "string");

export const keysOf = (pointer: string): string[] => pointer.split("/").slice(1).map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
export const below = (pointer: string, key: string | number): string => `${pointer}/${String(key).replaceAll("~", "~0").replaceAll("/", "~1")}`;

function child(value: unknown, key: string): unknown {
  return typeof value === "object" && value !== null && Object.hasOwn(value, key) ? ((value as Table)[key] ?? undefined) : undefined;
}

export const getAt = (document: unknown, pointer: string): unknown => keysOf(pointer).reduce(child, document);

function changed(parent: unknown, [key, ...rest]: string[], value: unknown): unknown {
  if (key === undefined) return value;
  if (value === undefined && child(parent, key) === undefined) return parent;
  const inner = changed(child(parent, key), rest, value);
  if (Array.isArray(parent)) return parent.toSpliced(Number(key), 1, ...(inner === undefined ? [] : [inner]));
  return Object.fromEntries(Object.entries({ ...tableOf(parent), [key]: inner }).filter(([, kept]) => kept !== undefined));
}

/** A copy with a new value. Missing tables are created; undefined removes the key or the list's entry. */
export const setAt = (document: Table, pointer: string, value: unknown): Table => tableOf(changed(document, keysOf(pointer), value));

/** Equal, whatever the order of keys. An empty table differs from none: it may switch a feature on. */
export function same(one: unknown, other: unknown): boolean {
  if (Array.isArray(one) && Array.isArray(other)) return one.length === other.length && one.every((item, at) => same(item, other[at]));
  if (isTable(one) && isTable(other)) return Object.keys({ ...one, ...other }).every((key) => same(child(one, key), child(other, key)));
  return (one ?? null) === (other ?? null);
}

export function textsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(textsIn) : [];
}

/** Both edits of `base`. Where they disagree, mine is kept and its pointer is listed. A list counts as one value. */
export function merge(base: unknown, mine: unknown, theirs: unknown, at = ""): { value: unknown; conflicts: string[] } {
  if (same(base, mine)) return { value: theirs, conflicts: [] };
  if (same(base, theirs) || same(mine, theirs)) return { value: mine, conflicts: [] };
  if (!isTable(mine) || !isTable(theirs)) return { value: mine, conflicts: [at] };
  const parts = Object.keys({ ...mine, ...theirs }).map((key) => ({ key, ...merge(child(base, key), child(mine, key), child(theirs, key), below(at, key)) }));
  return {
    value: Object.fromEntries(parts.flatMap(({ key, value }) => (value === undefined ? [] : [[key, value]]))),
    conflicts: parts.flatMap((part) => part.conflicts),
  };
}

const quoted = (text: string): string => JSON.stringify(text.replace(/\p{Cs}/gu, "\uFFFD")).replaceAll("\x7F", "\\u007F");
const pair = ([key, value]: [string, unknown]): string => `${/^[\w-]+$/.test(key) ? key : quoted(key)} = ${inline(value)}`;
const present = (table: Table): [string, unknown][] => Object.entries(table).filter(([, value]) => value !== undefined && value !== null);

function inline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inline).join(", ")}]`;
  if (isTable(value)) return `{ ${present(value).map(pair).join(", ")} }`;
  return typeof value === "string" ? quoted(value) : String(value);
}

export function toToml(document: Table): string {
  const isRows = ([, value]: [string, unknown]): boolean => Array.isArray(value) && value.length > 0 && value.every(isTable);
  const rows = present(document).filter(isRows).flatMap(([key, list]) => listOf(list).map((row) => [`[[${key}]]`, ...present(tableOf(row)).map(pair)].join("\n")));
  return `${[...present(document).filter((entry) => !isRows(entry)).map(pair), ...rows].join("\n\n")}\n`;
}

/** `wanted`, or the first of `wanted-2`, `wanted-3`… that is not taken. */
export function freeName(wanted: string, taken: string[]): string {
  const [, stem, ending = ""] = /^(.*?)(\.\w+)?$/s.exec(wanted) ?? [];
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? wanted : `${stem}-${number}${ending}`;
    if (!taken.includes(name)) return name;
  }
}
