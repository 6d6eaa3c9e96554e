// A chat's attachments. They are uploaded as soon as they are added, and reach the customer only with Send.

import { effect, signal } from "@preact/signals";
import { ApiError, ok } from "../../api/client";
import { desk, deskGrant } from "../../api/session";
import { tabStore } from "../../lib/storage";
import { bytesText, fitting, freshId, NAME_BYTES_MAX, visibleName } from "../../lib/text";
import { mediaType } from "../../transcript/media-type";
import { toast } from "../../ui/feedback";
import type { Chat } from "../state/chat";
import { command } from "../state/outbox";
import { catalogue, seat } from "../state/store";
import { whyText } from "../state/text";
import { reason, t } from "./messages";
import type { TrayFile } from "./tray";

interface Upload extends TrayFile {
  conversation: string;
  contact: string;
  blob?: File;
  /** The node's id, once it has the file. */
  file?: string;
}

const KEPT = "desk.files";
const FILES_MAX = 10;
/** Files of chats that were closed without sending are forgotten, the oldest first. */
const KEPT_MAX = 100;

const uploads = signal<Upload[]>([]);

effect(() => {
  const kept = JSON.parse(tabStore.get(KEPT) ?? "null") as { seat: string; files: Upload[] } | null;
  uploads.value = seat.value && kept?.seat === seat.value ? kept.files : [];
});

function keep(all: Upload[]): void {
  uploads.value = all.slice(-KEPT_MAX);
  const files = uploads.peek().filter((one) => one.file).map((one) => ({ ...one, blob: undefined }));
  if (deskGrant.peek()) tabStore.set(KEPT, files.length ? JSON.stringify({ seat: seat.peek(), files }) : null);
}

const find = (id: string): Upload | undefined => uploads.peek().find((one) => one.id === id);
const change = (id: string, fields: Partial<Upload>): void => keep(uploads.peek().map((one) => (one.id === id ? { ...one, ...fields } : one)));

export const uploadsOf = (chat: Chat): Upload[] => uploads.value.filter((one) => one.conversation === chat.conversation && one.contact === chat.contact);
export const removeUpload = (id: string): void => keep(uploads.peek().filter((one) => one.id !== id));

/** A file that is refused comes back to the tray. */
async function send(chat: Chat, upload: Upload): Promise<void> {
  removeUpload(upload.id);
  const problem = await command("send", { claim: chat.claim.peek(), file: upload.file, name: upload.name }, { quiet: true });
  if (!problem) return;
  keep([...uploads.peek(), { ...upload, state: undefined }]);
  toast(t("file-failed", { name: visibleName(upload.name), why: whyText(problem.type) }), "bad");
}

export async function startUpload(chat: Chat, id: string): Promise<void> {
  const blob = find(id)?.blob;
  if (!blob) return;
  change(id, { state: "uploading" });
  try {
    const { file, name } = await ok(desk.POST("/v1/desk/files", {
      params: { query: { name: fitting(blob.name, NAME_BYTES_MAX).text, claim: chat.claim.peek() } },
      headers: { "Content-Type": mediaType(blob) },
      body: "",
      bodySerializer: () => blob,
    }));
    const upload = find(id);
    if (upload?.state === "sending") send(chat, { ...upload, file, name });
    else change(id, { file, name, state: undefined });
  } catch (error) {
    if (!find(id)) return;
    const status = error instanceof ApiError ? error.problem.status : undefined;
    if (status && status < 500 && status !== 429) removeUpload(id);
    else change(id, { state: "interrupted" });
    toast(t("file-failed", { name: visibleName(blob.name), why: reason(error) }), "bad");
  }
}

export function attach(chat: Chat, files: File[]): void {
  const most = catalogue.peek().file_bytes_max;
  for (const blob of files) {
    if (uploadsOf(chat).length >= FILES_MAX) return toast(t("files-many", { most: FILES_MAX }), "warn");
    if (blob.size === 0 || blob.size > most) {
      toast(t(blob.size ? "file-big" : "file-empty", { name: visibleName(blob.name), most: bytesText(most) }), "warn");
      continue;
    }
    const id = freshId();
    keep([...uploads.peek(), { id, name: blob.name, bytes: blob.size, blob, conversation: chat.conversation, contact: chat.contact }]);
    startUpload(chat, id);
  }
}

/** Those that are still uploading follow when they are done. Those that failed wait for Retry. */
export function sendUploads(chat: Chat): void {
  for (const upload of uploadsOf(chat)) {
    if (upload.file) send(chat, upload);
    else if (upload.state === "uploading") change(upload.id, { state: "sending" });
  }
}
