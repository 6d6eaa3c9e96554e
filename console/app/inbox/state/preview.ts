// Conversations that are opened without a claim: kept, waiting, ended, a colleague's, or one that mentions the agent.

import { batch } from "@preact/signals";
import { ApiError, ok, type Schemas } from "../../api/client";
import { desk, may, staff, DESK_CONTACTS_PAGE } from "../../api/session";
import { deskTenant } from "../list/access";
import { fromRow } from "../../transcript/rows";
import { Chat, sameId } from "./chat";
import { applyErasure } from "./erasure";
import { hexSeat } from "./people";
import { select } from "./screen";
import { isAssignee } from "./status";
import { chatOf, chats, frames, hasClaim } from "./store";
import type { Item, Listed } from "./types";

const KEPT_PAGE = 100;
const ENDED_PAGES = 3;
const PAGE = 1_000;

async function readKept(conversation: string, after: number): Promise<Item[]> {
  const query = { conversation, of: conversation, after };
  const { items = [] } = (await ok(desk.GET("/v1/desk/history", { params: { query } }))) as { items?: Item[] };
  return items.length < KEPT_PAGE ? items : [...items, ...(await readKept(conversation, items.at(-1)?.n ?? after))];
}

const fromRows = (rows: Schemas["TranscriptRow"][]): Item[] => rows.map(fromRow).map((item) => (item.seat ? { ...item, seat: hexSeat(item.seat) } : item));

/** One of the contacts that the agent ended lately. */
async function readEnded({ contact }: Chat): Promise<Item[] | null> {
  let cursor: string | undefined;
  for (let pages = 0; pages < ENDED_PAGES && (!pages || cursor); pages++) {
    const page = await ok(desk.GET("/v1/desk/contacts", { params: { query: { cursor, limit: DESK_CONTACTS_PAGE } } }));
    const found = page.contacts.find((one) => one.contact === contact);
    if (found) return fromRows(found.items ?? []);
    cursor = page.next_cursor ?? undefined;
  }
  return null;
}

async function readPaged(source: "staff" | "shared", id: string, after: number): Promise<Item[]> {
  const [conversation, query] = [id.padStart(32, "0"), { after, limit: PAGE }];
  const page = await (source === "staff"
    ? ok(staff.GET("/v1/tenants/{tenant}/conversations/{conversation}/messages", { params: { path: { ...deskTenant(), conversation }, query } }))
    : ok(desk.GET("/v1/desk/conversations/{conversation}/messages", { params: { path: { conversation }, query } })));
  const items = fromRows(page.items);
  return items.length < PAGE ? items : [...items, ...(await readPaged(source, id, items.at(-1)?.n ?? after))];
}

const isRefusal = (error: unknown): boolean => error instanceof ApiError && [400, 403, 404, 409, 410].includes(error.problem.status ?? 0);

/** The items after `after`, or null if this person may not read them. */
async function read(chat: Chat, after: number): Promise<Item[] | null> {
  const [isPreview, listed] = [chat.phase.peek() === "preview", chat.listed.peek()];
  const orNull = (error: unknown): null | Promise<never> => (isRefusal(error) ? null : Promise.reject(error));
  const mayBeKept = chat.source === "desk" && (isAssignee(chat) || (isPreview && !listed));
  const kept = mayBeKept ? await readKept(chat.conversation, after).catch(orNull) : null;
  if (kept || !isPreview) return kept;
  const mayBeEnded = chat.source !== "shared" && listed && !listed.assignment;
  for (const source of [may("read_transcripts") ? "staff" : mayBeEnded && "history", "shared"] as const) {
    const items = source && (await (source === "history" ? readEnded(chat) : readPaged(source, chat.conversation, after)).catch(orNull));
    if (!source || !items) continue;
    chat.source = source;
    return items;
  }
  return null;
}

/** Reads what is new in a chat without a claim. */
export async function refreshPreview(chat: Chat): Promise<void> {
  const fresh = await read(chat, chat.n.peek()).catch(() => undefined);
  if (hasClaim(chat)) return;
  batch(() => {
    // Somebody else has taken it, or it was erased, so what is on screen no longer holds.
    if (fresh === null && (chat.source === "shared" || chat.phase.peek() === "preview")) {
      const listed = chat.listed.peek();
      chat.items.value = [];
      if (listed?.assignment) chat.listed.value = { ...listed, assignment: null };
    }
    const added = fresh?.filter((item) => item.n > chat.n.peek()) ?? [];
    if (added.length) chat.items.value = [...chat.items.peek(), ...added];
    applyErasure(chat.conversation, added);
    chat.contact ||= String(chat.items.peek().findLast((item) => item.kind === "began")?.contact ?? "");
    const isReadable = fresh || chat.items.peek().length > 0 || chat.phase.peek() === "ended";
    chat.reading.value = isReadable ? "loaded" : fresh === null ? "hidden" : "failed";
  });
}

/** A chat without a claim stands for one contact, so it never hides the conversation's next one. */
function openChatOf({ conversation, contact }: Listed): Chat | undefined {
  const chat = chatOf(conversation);
  if (!chat || hasClaim(chat) || !contact || !chat.contact) return chat;
  return chats.peek().findLast((one) => sameId(one.conversation, conversation) && one.contact === contact);
}

/** The chat for a list's row. One without a claim is read now. */
export function chatFor(row: Listed): Chat {
  const chat = openChatOf(row) ?? new Chat(row.conversation, row.contact ?? "");
  if (!chats.peek().includes(chat)) {
    chat.reading.value = "loading";
    chats.value = [...chats.peek(), chat];
  }
  if (row.contact) chat.listed.value = row;
  if (!hasClaim(chat) && (chat.phase.peek() === "preview" || (row.n ?? 0) > chat.n.peek())) refreshPreview(chat);
  return chat;
}

/** The agent opens a list's row, with or without a claim. */
export function openConversation(row: Listed): void {
  batch(() => select(chatFor(row)));
}

/** A list has read these rows again. Call it on every load: banners, names and Snooze follow from them. */
export function updateListed(rows: Listed[]): void {
  batch(() => {
    for (const row of rows) {
      const chat = openChatOf(row);
      const merged = { ...chat?.listed.peek(), ...row };
      if (!chat || JSON.stringify(chat.listed.peek()) === JSON.stringify(merged)) continue;
      chat.listed.value = merged;
      chat.contact ||= row.contact ?? "";
      if (!hasClaim(chat) && (row.n ?? 0) > chat.n.peek()) refreshPreview(chat);
    }
  });
}

frames.on((frame) => {
  const chat = frame.type === "assignment" ? chatOf(frame.conversation) : undefined;
  if (chat?.phase.peek() === "preview") refreshPreview(chat);
});
