// A resource while it is edited, and the request that saves it.

import type { Schemas } from "../../api/client";
import { type Table, tableOf, textsIn, toToml } from "./json";
import { pruned, type Schema } from "./schema";

export type Resource = Schemas["Resource"];
export type FileBody = { text: string } | { base64: string };

export interface Draft {
  settings: Table;
  /** Only what was typed: saved secrets cannot be read. */
  secrets: Record<string, string>;
  /** New files; null removes a saved one. */
  files: Record<string, FileBody | null>;
  /** Files that were edited as a form. */
  documents: Record<string, Table>;
  /** Answers that are not settings. */
  choices: Record<string, boolean>;
}

export const draftOf = (settings: Table, documents: Draft["documents"] = {}): Draft => ({ settings, secrets: {}, files: {}, documents, choices: {} });

/** What the settings no longer name is removed, and is not sent. */
export function requestOf(draft: Draft, schema: Schema, saved?: Resource): Schemas["ResourceDraft"] {
  const settings = tableOf(pruned(schema, draft.settings));
  const namedBy = (table: unknown) => (name: string): boolean => textsIn(table).some((text) => name === text || name.startsWith(`${text}/`));
  function entries<T>(typed: Record<string, T>, stored: string[]): Record<string, T | null> {
    const dropped = stored.filter(namedBy(saved?.settings)).filter((name) => !namedBy(settings)(name));
    return Object.fromEntries([...Object.entries(typed).filter(([name]) => namedBy(settings)(name)), ...dropped.map((name) => [name, null])]);
  }
  const written = Object.fromEntries(Object.entries(draft.documents).map(([name, document]) => [name, { text: toToml(document) }]));
  return { settings, secrets: entries(draft.secrets, saved?.secrets ?? []), files: entries({ ...draft.files, ...written }, Object.keys(saved?.files ?? {})) };
}

export async function fileBody(file: Blob): Promise<FileBody> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  let binary = "";
  for (let at = 0; at < bytes.length; at += 0x4000) binary += String.fromCharCode(...bytes.subarray(at, at + 0x4000));
  return { base64: btoa(binary) };
}

/** Random letters and digits, for a secret that both sides must know. */
export function randomSecret(length: number): string {
  const letters = "ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz23456789";
  return Array.from(crypto.getRandomValues(new Uint32Array(length)), (number) => letters[number % letters.length]).join("");
}
