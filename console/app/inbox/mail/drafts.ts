// E-mail that is being written, and sent e-mail that is not delivered yet. The tab keeps both for this agent.
//
// A reply's text is its chat's ordinary draft. From its first word on, no new e-mail changes its recipients.

import { effect, signal } from "@preact/signals";
import { ok, type Schemas } from "../../api/client";
import { desk, deskGrant } from "../../api/session";
import { tabStore } from "../../lib/storage";
import { bytesText, fitting, freshId, NAME_BYTES_MAX, visibleName } from "../../lib/text";
import type { Item } from "../../transcript/item";
import { mediaType } from "../../transcript/media-type";
import { toast } from "../../ui/feedback";
import type { Chat } from "../state/chat";
import { seat } from "../state/store";
import { t } from "./messages";
import { answerable, type Mail, mailOf, threadOf } from "./thread";

export interface Upload {
  name: string;
  media_type: string;
  base64: string;
}

export interface Draft {
  /** It stays the same over retries, so that the message is sent once. */
  id: string;
  mailbox: string;
  to: string;
  cc: string;
  bcc?: string;
  subject: string;
  files: Upload[];
  /** The attachments were too large to keep over a reload. */
  lostFiles?: boolean;
  /** The e-mail that it answers or forwards, and the merged thread that holds it. */
  n?: number;
  merged?: string;
  quote?: boolean;
  /** Whether the agent has changed anything but the text. */
  isChanged?: boolean;
  /** Of a new thread or a forward. */
  text?: string;
  /** The thread that it is forwarded from, and the attachments that go along, counted from 1. */
  forward?: { conversation: string; parts: number[] };
}

export interface Sent {
  conversation: string;
  n: number;
  subject: string;
  to: string;
  state: string;
  polls: number;
}

/** A chat for its reply; otherwise the key of a new e-mail or a forward. */
export type Owner = Chat | string;

export const NEW = "new";
const KEPT = "desk.mail";
const FILES_MAX = 50;
/** Attachments must leave room in the tab's storage for the chats' drafts. */
const STORED_BYTES_MAX = 2 << 20;
/** What is left of a message's limit for files, once they are encoded and have headers. */
const FILE_SHARE = 0.72;

export const mailboxes = signal<Schemas["DeskMailboxesResponse"]>({ mailboxes: [], bytes_max: 0 });
export const drafts = signal<Record<string, Draft | undefined>>({});
export const sent = signal<Sent[]>([]);
/** The keys of the drafts that are on their way. */
export const sending = signal<ReadonlySet<string>>(new Set());
/** How many files are being read for each draft. */
export const reading = new Map<string, number>();

effect(() => {
  const kept = JSON.parse(tabStore.get(KEPT) ?? "null") as { seat: string; state: { drafts: Record<string, Draft>; sent: Sent[] } } | null;
  const state = seat.value && kept?.seat === seat.value ? kept.state : undefined;
  drafts.value = state?.drafts ?? {};
  sent.value = state?.sent ?? [];
});

export const keyOf = (owner: Owner): string => (typeof owner === "string" ? owner : owner.conversation);
export const bytesOf = (file: Upload): number => Math.floor(file.base64.length * 0.75);
const sizeOf = (files: Upload[]): number => files.reduce((sum, file) => sum + bytesOf(file), 0);

function save(): void {
  if (!deskGrant.peek() || !seat.peek()) return;
  const all = Object.entries(drafts.peek()).flatMap(([key, draft]) => (draft ? [[key, draft] as const] : []));
  const fits = sizeOf(all.flatMap(([, draft]) => draft.files)) / 0.75 < STORED_BYTES_MAX;
  const kept = all.map(([key, draft]) => [key, fits || !draft.files.length ? draft : { ...draft, files: [], lostFiles: true }]);
  tabStore.set(KEPT, JSON.stringify({ seat: seat.peek(), state: { drafts: Object.fromEntries(kept), sent: sent.peek() } }));
}

export function putDraft(key: string, draft: Draft | undefined): void {
  drafts.value = { ...drafts.peek(), [key]: draft };
  save();
}

export function putSent(list: Sent[]): void {
  sent.value = list;
  save();
}

export async function loadMailboxes(): Promise<void> {
  mailboxes.value = await ok(desk.GET("/v1/desk/mailboxes"));
}

export const placeOf = (item: Item): Pick<Draft, "n" | "merged"> => ({ n: item.n, merged: item.isMerged ? item.conversation : undefined });
export const mailboxOf = (chat: Chat, mail: Mail): string => threadOf(chat)?.data?.mailbox ?? mail.mailbox;

/** The envelope of a reply to an e-mail, once that has loaded. */
export function replyTo(chat: Chat, item: Item | undefined): Omit<Draft, "id" | "files"> | undefined {
  const mail = item && mailOf(item).data;
  if (!item || !mail?.reply) return undefined;
  return { ...placeOf(item), quote: true, mailbox: mailboxOf(chat, mail), to: mail.reply.to.join(", "), cc: "", bcc: "", subject: mail.reply.subject };
}

/** While a new e-mail loads, the envelope on screen stays, and so does the focus in it. */
const lastDefaults = new WeakMap<Chat, Draft>();

/** The reply to the customer's last e-mail. Its id is empty until it is stored. */
function defaultReply(chat: Chat): Draft | undefined {
  // That e-mail may be in a merged thread.
  if (threadOf(chat) && !threadOf(chat)?.data) return lastDefaults.get(chat);
  const fits = (item: Item): boolean => !mailOf(item).data?.is_third_party;
  const all = answerable(chat);
  const reply = replyTo(chat, all.findLast((item) => !item.seat && fits(item)) ?? all.findLast(fits));
  if (reply) lastDefaults.set(chat, { id: "", files: [], ...reply });
  return lastDefaults.get(chat);
}

/** Undefined until the answered e-mail has loaded. */
export const draftOf = (owner: Owner): Draft | undefined => drafts.value[keyOf(owner)] ?? (typeof owner === "string" ? undefined : defaultReply(owner));

export function change(owner: Owner, fields: Partial<Draft>): void {
  const draft = draftOf(owner);
  if (draft) putDraft(keyOf(owner), { ...draft, id: draft.id || freshId(), ...fields, isChanged: true });
}

/** Fixes a reply's envelope while it has text, and lets it follow new e-mail again when it has none. */
export const holdRecipients = (chat: Chat): (() => void) => effect(() => {
  const kept = drafts.value[chat.conversation];
  const fresh = chat.drafts.reply.value && !kept && defaultReply(chat);
  if (fresh) putDraft(chat.conversation, { ...fresh, id: freshId() });
  else if (!chat.drafts.reply.value && kept && !kept.isChanged) putDraft(chat.conversation, undefined);
});

function base64Of(file: File): Promise<string | undefined> {
  const reader = new FileReader();
  return new Promise((resolve) => {
    reader.onloadend = () => resolve(reader.error ? undefined : (String(reader.result).split(",")[1] ?? ""));
    reader.readAsDataURL(file);
  });
}

async function addFile(owner: Owner, file: File): Promise<string | undefined> {
  // Without the limit, the node is the one to refuse.
  const [most, name] = [Math.floor(mailboxes.peek().bytes_max * FILE_SHARE) || Infinity, visibleName(file.name)];
  const before = draftOf(owner)?.files;
  if (!before) return t("mail-not-loaded");
  if (before.length >= FILES_MAX) return t("mail-many-files", { most: FILES_MAX });
  if (sizeOf(before) + file.size > most) return t("file-big", { name, most: bytesText(most) });
  const base64 = await base64Of(file);
  if (base64 === undefined) return t("file-failed", { name, why: t("failure-bad-file") });
  const upload = { name: fitting(file.name, NAME_BYTES_MAX).text, media_type: mediaType(file), base64 };
  change(owner, { files: [...(draftOf(owner)?.files ?? []), upload], lostFiles: false });
  return undefined;
}

export async function attachToMail(owner: Owner, files: File[]): Promise<void> {
  const count = (by: number): unknown => reading.set(keyOf(owner), (reading.get(keyOf(owner)) ?? 0) + by);
  change(owner, {});
  count(1);
  for (const file of files) {
    const refusal = await addFile(owner, file);
    if (refusal) toast(refusal, "warn");
  }
  count(-1);
}
