// Asks the node whether a draft or a passage may still reach a customer. Its document may have changed since it was shown.

import { ok } from "../../api/client";
import { desk } from "../../api/session";

const QUESTION_CHARS_MAX = 500;

const ask = (question?: string) => ok(desk.POST("/v1/desk/knowledge", { body: { question } }));

export const search = (text: string) => ask([...text.replace(/\p{Cc}/gu, " ").trim()].slice(0, QUESTION_CHARS_MAX).join("") || undefined);

/** The node puts each citation in a paragraph of its own, at the end. */
export function citationsOf(draft: string): string[] {
  const parts = draft.split("\n\n").slice(1);
  return parts.slice(parts.findLastIndex((part) => !/^(Source: |\u6765\u6E90\uFF1A)/.test(part)) + 1);
}

/** A search for a citation finds only the document that it names. */
export async function citesPublicOnly(citations: string[]): Promise<boolean> {
  return (await Promise.all(citations.map(ask))).every(({ passages }) => passages.some((one) => !one.internal));
}

export async function isStillPublic(passage: { document: string; text: string }, question: string): Promise<boolean> {
  return (await search(question)).passages.some((one) => !one.internal && one.document === passage.document && one.text === passage.text);
}
