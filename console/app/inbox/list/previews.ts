// Names and last messages of conversations without a claim. They are read when a row needs them, a few at a time.

import { type Signal, signal } from "@preact/signals";
import { ok } from "../../api/client";
import { desk, staff } from "../../api/session";
import type { Item } from "../../transcript/item";
import { fromRow } from "../../transcript/rows";
import { deskTenant, leadMay } from "./access";
import type { Entry } from "./model";
import { summarise, type Summary } from "./summary";

const PAGE = 100;
const AT_ONCE = 3;
const KEPT_MAX = 3_000;
const RETRY_MS = 15_000;

const summaries = new Map<string, Signal<Summary | undefined>>();
const wanted = new Map<string, Entry>();
const reading = new Set<string>();
const failedAt = new Map<string, number>();

export function previewOf(conversation: string): Signal<Summary | undefined> {
  const known = summaries.get(conversation) ?? signal<Summary>();
  if (!summaries.has(conversation) && summaries.size >= KEPT_MAX) summaries.delete(summaries.keys().next().value ?? "");
  summaries.set(conversation, known);
  return known;
}

/** One page of a conversation that the agent keeps. */
export async function readKept(conversation: string, after: number): Promise<Item[]> {
  const page = await ok(desk.GET("/v1/desk/history", { params: { query: { conversation, of: conversation, after } } }));
  return (page as { items?: Item[] }).items ?? [];
}

async function readAsLead(conversation: string, after: number): Promise<Item[]> {
  const params = { path: { ...deskTenant(), conversation }, query: { after, max: PAGE } };
  return (await ok(staff.GET("/v1/tenants/{tenant}/conversations/{conversation}/messages", { params }))).items.map(fromRow);
}

/** The sender of an e-mail thread that the agent serves or keeps. */
export async function senderOf(conversation: string): Promise<string | undefined> {
  const thread = await ok(desk.GET("/v1/desk/threads/{conversation}", { params: { path: { conversation } } })).catch(() => undefined);
  const customer = thread?.parties.find(({ role }) => role === "customer");
  return customer?.name || customer?.address;
}

async function findName({ conversation, isMine }: Entry, summary: Summary): Promise<string | undefined> {
  if (isMine && summary.kind === "email") return senderOf(conversation);
  const found = await ok(isMine
    ? desk.GET("/v1/desk/conversations/{conversation}/customer", { params: { path: { conversation } } })
    : staff.GET("/v1/tenants/{tenant}/customers/{customer}", { params: { path: { ...deskTenant(), customer: conversation } } })).catch(() => undefined);
  return found?.name || found?.emails[0] || found?.phones[0];
}

async function read(entry: Entry): Promise<void> {
  const page = entry.isMine ? readKept : readAsLead;
  const preview = previewOf(entry.conversation);
  const before = preview.peek();
  // The name is near the start and the last message at the end, so the middle of a long conversation is left out.
  let summary = before ?? summarise(await page(entry.conversation, 0));
  if (summary.n < entry.n) summary = summarise(await page(entry.conversation, Math.max(summary.n, entry.n - PAGE)), summary);
  preview.value = summary = { ...summary, n: Math.max(summary.n, entry.n) };
  if (!before && !summary.name) preview.value = { ...summary, name: await findName(entry, summary) };
}

function readNext(): void {
  for (const [conversation, entry] of wanted) {
    if (reading.size >= AT_ONCE) return;
    if (reading.has(conversation)) continue;
    wanted.delete(conversation);
    reading.add(conversation);
    read(entry).catch(() => failedAt.set(conversation, performance.now())).finally(() => {
      reading.delete(conversation);
      readNext();
    });
  }
}

export const isReadable = (entry: Entry): boolean => entry.status !== "ended" && (entry.isMine || leadMay("read_transcripts"));

/** Replaces what waits to be read, so rows that were scrolled past cost nothing. */
export function wantPreviews(entries: Entry[]): void {
  wanted.clear();
  for (const entry of entries) {
    const isOld = (previewOf(entry.conversation).peek()?.n ?? -1) < entry.n;
    if (isOld && isReadable(entry) && performance.now() - (failedAt.get(entry.conversation) ?? -RETRY_MS) >= RETRY_MS) wanted.set(entry.conversation, entry);
  }
  readNext();
}

export function forgetPreviews(): void {
  for (const known of [summaries, wanted, failedAt]) known.clear();
}
