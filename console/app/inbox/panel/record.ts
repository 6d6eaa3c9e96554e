// What the directory and the history know of the customer on screen.

import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { desk, DESK_CONTACTS_PAGE } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { fullId } from "../list/model";
import { sources } from "../list/sources";
import type { Chat } from "../state/chat";
import { isErased } from "../state/erasure";
import { rememberName } from "../state/store";

export interface Known {
  customer?: Schemas["CustomerView"];
  /** Without the current contact, newest first. Undefined if the history did not answer. */
  earlier?: Schemas["PastContact"][];
  hasMore: boolean;
}

/** Each read is audited, so switching between chats does not repeat it for this long. */
const KEPT_MS = 10_000;

/** Counts this agent's merges of customers. */
export const merges = signal(0);

const kept = new WeakMap<Chat, { version: string; until: number; known: Promise<Known> }>();

/** Changes when the customer's other conversations do. */
export const linksOf = (chat: Chat): number => chat.items.value.filter(({ kind }) => kind === "linked" || kind === "unlinked").length;

/** Whether the agent keeps it without a claim. */
export const isKeptByMe = (chat: Chat): boolean =>
  sources.mine.entries.some(({ conversation, status }) => conversation === fullId(chat.conversation) && status !== "active");

async function read(chat: Chat): Promise<Known> {
  const request = { params: { path: { conversation: fullId(chat.conversation) } } };
  const [customer, page] = await Promise.all([
    ok(desk.GET("/v1/desk/conversations/{conversation}/customer", request)).catch(() => undefined),
    ok(desk.GET("/v1/desk/conversations/{conversation}/customer/contacts", { params: { ...request.params, query: { limit: DESK_CONTACTS_PAGE } } })).catch(() => undefined),
  ]);
  if (!page) kept.delete(chat);
  rememberName(chat.conversation, customer?.name ?? "");
  return { customer, earlier: page?.contacts.filter(({ contact }) => contact !== chat.contact), hasMore: Boolean(page?.next_cursor) };
}

/** The node answers only while the agent serves or keeps the conversation. What was read by then stays through the wrap-up. */
export function useKnown(chat: Chat): Known | undefined {
  const mayRead = chat.isServed.value || isKeptByMe(chat);
  const changes = chat.items.value.filter(({ kind }) => kind === "signed_in" || kind === "merged").length;
  const version = [chat.contact, linksOf(chat), changes, merges.value, isErased(chat)].join();
  const { data, reload } = useLoad(() => {
    if (isErased(chat)) return undefined;
    const before = kept.get(chat);
    if (before?.version === version && (!mayRead || before.until > performance.now())) return before.known;
    if (!mayRead) return undefined;
    const known = read(chat);
    kept.set(chat, { version, known, until: performance.now() + KEPT_MS });
    return known;
  }, [version, mayRead]);
  // A colleague may have edited or merged the record, which no frame announces.
  useEffect(() => {
    addEventListener("focus", reload);
    return () => removeEventListener("focus", reload);
  }, [reload]);
  return data;
}
