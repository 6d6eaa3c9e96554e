// Sends what is in the composer to whom it is for. What cannot be sent stays.

import { visibleName } from "../../lib/text";
import { toast } from "../../ui/feedback";
import { attachToMail } from "../mail/drafts";
import { sendMailReply } from "../mail/send";
import { isMailThread } from "../mail/thread";
import { isOnTelephone } from "../phone/lines";
import { maySend, sendNote, sendReply, wrote } from "../state/actions";
import type { Chat } from "../state/chat";
import { catalogue } from "../state/store";
import { selectVariable } from "./field";
import { t } from "./messages";
import { attach, sendUploads, uploadsOf } from "./uploads";

export type Reader = "nobody" | "undecided" | "colleagues" | "customer";

/** The text that the agent was warned about, because it has a variable without a value. */
const warned = new WeakMap<Chat, string>();

export function readerOf(chat: Chat): Reader {
  if (!chat.isServed.value) return "nobody";
  return chat.isUndecided.value ? "undecided" : chat.internal.value ? "colleagues" : "customer";
}

/** Whether the text field holds an e-mail. */
export const writesMail = (chat: Chat): boolean => !chat.internal.value && isMailThread(chat);
export const takesFiles = (chat: Chat): boolean =>
  readerOf(chat) === "customer" && (writesMail(chat) || (catalogue.value.file_bytes_max > 0 && !isOnTelephone(chat)));
export const hasFiles = (chat: Chat): boolean => !chat.internal.value && uploadsOf(chat).length > 0;

export function addFiles(chat: Chat, files: File[]): void {
  if (!files.length) return;
  if (!takesFiles(chat)) toast(t({ nobody: "failure-not-open", undecided: "choose-reader", colleagues: "files-not-in-note", customer: "files-not-here" }[readerOf(chat)]), "warn");
  else if (writesMail(chat)) attachToMail(chat, files);
  else attach(chat, files);
}

export function submit(chat: Chat): void {
  if (!maySend(chat)) return;
  const [text, isNote] = [chat.draft.peek(), chat.internal.peek()];
  const variable = !isNote && warned.get(chat) !== text && selectVariable();
  if (variable) {
    warned.set(chat, text);
    return toast(t("canned-unfilled", { variable: visibleName(variable) }), "warn");
  }
  warned.delete(chat);
  if (writesMail(chat)) return void sendMailReply(chat);
  if (!isNote && isOnTelephone(chat)) return toast(t("caller-cannot-read"), "warn");
  wrote(chat, "");
  if (isNote) return sendNote(chat, text);
  sendReply(chat, text);
  sendUploads(chat);
}
