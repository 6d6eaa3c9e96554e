// A conversation's tags: their limits, storing them, and the ones that this agent used before.

import { ok } from "../../api/client";
import { desk, ownKey } from "../../api/session";
import { browserStore } from "../../lib/storage";
import { fitting } from "../../lib/text";
import { fullId } from "../list/model";
import { sources } from "../list/sources";

export const TAGS_MAX = 16;
const TAG_BYTES_MAX = 64;
const SUGGESTIONS_MAX = 50;

const isSame = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase();
const distinct = (tags: string[]): string[] => tags.filter((tag, at) => tags.findIndex((other) => isSame(other, tag)) === at);

/** Those that this agent used before, and those of the conversations in their lists. */
export function knownTags(): string[] {
  const listed = new Set(Object.values(sources).flatMap(({ entries }) => entries.flatMap(({ summary }) => summary?.tags ?? [])));
  return distinct([...recentTags(), ...listed].slice(0, 2 * SUGGESTIONS_MAX));
}

/** Reports count each spelling on its own, so a known tag keeps its case. */
export function splitTags(text: string): string[] {
  const known = knownTags();
  const typed = text.split(/[,\uFF0C]/).map((tag) => tag.trim()).filter(Boolean);
  return distinct(typed).map((tag) => known.find((one) => isSame(one, tag)) ?? tag);
}

/** All the tags, or the limit that they would break. */
export function withTags(tags: string[], added: string[]): string[] | "many" | "long" {
  const all = [...tags, ...distinct(added).filter((tag) => !tags.some((one) => isSame(one, tag)))];
  return all.length > TAGS_MAX ? "many" : added.every((tag) => fitting(tag, TAG_BYTES_MAX).whole) ? all : "long";
}

let saving: Promise<unknown> = Promise.resolve();

/** Resolves with the number of their item. Each request replaces all tags, so they go one after the other. */
export function putTags(conversation: string, tags: string[]): Promise<number> {
  const request = { params: { path: { conversation: fullId(conversation) } }, body: { tags } };
  const saved = saving.then(async () => (await ok(desk.PUT("/v1/desk/conversations/{conversation}/tags", request))).n);
  saving = saved.catch(() => {});
  return saved;
}

/** Newest first. */
export const recentTags = (): string[] => JSON.parse(browserStore.get(ownKey("tags")) ?? "[]");

export function rememberTags(tags: string[]): void {
  browserStore.set(ownKey("tags"), JSON.stringify([...new Set([...tags, ...recentTags()])].slice(0, SUGGESTIONS_MAX)));
}
