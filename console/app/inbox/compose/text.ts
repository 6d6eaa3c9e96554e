// What the composer reads in a text: variables, searches for quick replies, and mentions.

import { visible } from "../../lib/text";

export interface Reply {
  /** Shared replies have one; it is also their shortcut. */
  id?: string;
  title?: string;
  text: string;
  isOwn?: boolean;
}

export interface Match {
  text: string;
  start: number;
  end: number;
}

const VARIABLE = /\{\{\s*([^{}\s][^{}\n]{0,63}?)\s*\}\}/g;
const ROWS_MAX = 100;

/** A visitor chooses the attributes, and must not be able to name the agent. */
export function variablesOf(profile: { name?: string; email?: string; attributes?: Record<string, string> }, agent: string): Map<string, string> {
  const values = new Map([...Object.entries(profile.attributes ?? {}), ["customer", profile.name ?? ""], ["agent", agent]]);
  if (profile.email) values.set("email", profile.email);
  return values;
}

/** A variable without a value stays as it was written. Values are not expanded again. */
export const fill = (text: string, values: Map<string, string>): string =>
  text.replace(VARIABLE, (written, key: string) => visible(values.get(key)) || written);

export function firstVariable(text: string): Match | undefined {
  const [found] = text.matchAll(VARIABLE);
  return found && { text: found[0], start: found.index, end: found.index + found[0].length };
}

/** The replies that have every word. An exact shortcut comes first, then matches in the title. */
export function findReplies(all: Reply[], search: string): Reply[] {
  const wanted = search.trim().toLowerCase();
  const has = (...texts: (string | undefined)[]): boolean => wanted.split(/\s+/).every((word) => texts.join(" ").toLowerCase().includes(word));
  const rank = (reply: Reply): number => Number(reply.id?.toLowerCase() === wanted) + Number(has(reply.id, reply.title));
  return all.filter((reply) => has(reply.id, reply.title, reply.text)).sort((a, b) => rank(b) - rank(a)).slice(0, ROWS_MAX);
}

/** The name being typed before the caret, with the place of it and its @. An e-mail address is no mention. */
export function mentionAt(text: string, caret: number): Match | undefined {
  const found = /(?<![\w.+-])[@\uFF20]([^\s@\uFF20]{0,32})$/.exec(text.slice(0, caret));
  return found ? { text: found[1], start: found.index, end: caret } : undefined;
}

/** A text with the spaces that keep it apart from what stands before and after it. */
export const spaced = (before: string, text: string, after: string): string => `${/\S$/.test(before) ? " " : ""}${text}${/^\S/.test(after) ? " " : ""}`;
