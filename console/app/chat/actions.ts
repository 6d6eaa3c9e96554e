// What the customer does: writes, sends files, asks for a person, and changes the text size.

import { effect, untracked } from "@preact/signals";
import { ok } from "../api/client";
import { browserStore } from "../lib/storage";
import { bytesText, fitting, NAME_BYTES_MAX, visibleName } from "../lib/text";
import type { Attachment } from "../transcript/item";
import { mediaType } from "../transcript/media-type";
import { isLive, linkState, send } from "./connection";
import { isContinued, lastOf } from "./contact";
import { reasonText, t } from "./messages";
import type { Body, Command } from "./outbox";
import { problemType, renewSession, web } from "./session";
import { site } from "./site";
import { face, isElder, isUnderWay, isWithAi, items, newest, outbox, saved, showNote, stage, unreadAfter } from "./state";

/** Elders are a class of their own where the inbox names one. */
const routing = (): Body => ({ class: (isElder.peek() && face.peek().elder_class) || undefined, queue: site.peek().queue });

/** A class or a queue is asked for before a contact's first message. */
export function sendMessage(body: Body): void {
  const wanted = routing();
  if ((wanted.class || wanted.queue) && !isUnderWay.peek() && !isContinued(items.peek())) send("begin", wanted);
  send("message", body);
  unreadAfter.value = undefined;
}

export function sendText(text: string): void {
  sendMessage({ text });
  // A message that a peak plan asked for is answered later, so the customer need not stay.
  const offer = lastOf(items.peek(), "queued", "peak_offer", "callback_asked");
  if (stage.peek() === "waiting" && offer?.offers?.includes("message")) send("call_back");
}

/** A refused id stays refused, so this is a new message. */
export function sendAgain(command: Command): void {
  outbox.remove(command);
  sendMessage(command.body);
}

/** False if it was not sent; a note then says why. */
export async function sendFile(file: File): Promise<boolean> {
  const [name, most] = [visibleName(file.name), face.peek().file_bytes_max ?? 0];
  const misfit = file.size === 0 ? t("file-empty", { name }) : file.size > most && t("file-big", { name, most: bytesText(most) });
  const obstacle = misfit || (!isLive.peek() && t(linkState.peek() === "busy" ? "file-busy" : "file-offline"));
  showNote(obstacle || t("uploading", { name }), !obstacle);
  if (obstacle) return false;
  try {
    await renewSession();
    const params = { query: { name: fitting(file.name, NAME_BYTES_MAX).text } };
    const stored = await ok(web.POST("/v1/web/files", { params, body: "", bodySerializer: () => file, headers: { "Content-Type": mediaType(file) } }));
    showNote();
    sendMessage({ file: stored.file, name: stored.name });
    return true;
  } catch (error) {
    showNote(t("file-failed", { name, why: reasonText(problemType(error)) }));
    return false;
  }
}

export const fetchFile = ({ file }: Attachment): Promise<Blob> => ok(web.GET("/v1/web/files/{file}", { params: { path: { file } }, parseAs: "blob" }));

/** An AI agent is asked in words. */
export function askForPerson(): void {
  if (isWithAi.peek()) return send("message", { text: t("ask-human") });
  saved.set("person-after", String(newest.peek()));
  send(stage.peek() === "bot" ? "request_agent" : "begin", routing());
}

// The queue may give the contact to an AI agent, which is then asked too.
effect(() => {
  const last = lastOf(items.value, "assigned", "ended");
  if (!last) return;
  untracked(() => {
    const after = saved.get("person-after");
    if (!after || last.n <= Number(after)) return;
    saved.set("person-after", "");
    if (last.ai) send("message", { text: t("ask-human") });
  });
});

export function toggleElder(): void {
  isElder.value = !isElder.peek();
  browserStore.set("elder", isElder.peek() ? "1" : "0");
  // An AI agent always hands over; an outside bot only where elders have a class.
  if (isElder.peek() && (isWithAi.peek() || (routing().class && stage.peek() === "bot"))) askForPerson();
}
