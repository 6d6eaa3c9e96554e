// Sending the conversation to the visitor's e-mail address: the button, and its form.

import { computed, signal } from "@preact/signals";
import { Mail } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { ok } from "../api/client";
import { submitted, useAction } from "../lib/hooks";
import { language } from "../lib/language";
import { visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { reasonText, t } from "./messages";
import { profile } from "./profile";
import { problemType, renewSession, web } from "./session";
import { wantsFocus } from "./site";
import { face, items, showNote } from "./state";

const isOpen = signal(false);
/** The server sends a transcript only once a person has replied. */
const isOffered = computed(() => !!face.value.email_transcripts && items.value.some((item) => item.kind === "agent" && !item.ai && !item.erased));

export const TranscriptButton = (): VNode | null =>
  isOffered.value ? (
    <Button small id="transcript" icon={Mail} title={t("transcript")} aria-label={t("transcript")} aria-expanded={isOpen.value} onClick={() => (isOpen.value = !isOpen.peek())}>
      <span>{t("transcript")}</span>
    </Button>
  ) : null;

function failureText(error: unknown): string {
  const id = `transcript-${problemType(error)?.split("/").pop()}`;
  return t.has(id) ? t(id) : t("transcript-failed", { why: reasonText(problemType(error)) });
}

function close(): void {
  isOpen.value = false;
  wantsFocus.value = true;
}

function Form(): VNode {
  const field = useRef<HTMLInputElement>(null);
  const { busy, error, run } = useAction();
  useLayoutEffect(() => field.current?.focus(), []);
  async function send(): Promise<void> {
    const email = field.current?.value.trim() ?? "";
    await renewSession();
    await ok(web.POST("/v1/web/email_transcript", { body: { email, language: language.peek(), utc_offset_minutes: -new Date().getTimezoneOffset() } }));
    showNote(t("transcript-sent", { address: visibleName(email) }), true);
    close();
  }
  function key(event: KeyboardEvent): void {
    if (event.key !== "Escape") return;
    event.stopPropagation();
    close();
  }
  return (
    <form class="chat-card chat-form" data-form="transcript" aria-label={t("transcript")} onSubmit={submitted(() => busy || run(send))} onKeyDown={key}>
      <label>
        {t("transcript")}
        <input ref={field} name="email" type="email" autocomplete="email" placeholder={t("form-email")} maxLength={254} defaultValue={profile.peek().email} required />
      </label>
      {!!error && <p role="alert">{failureText(error)}</p>}
      <Button type="submit" kind="primary" aria-busy={busy}>{t("send")}</Button>
      <Button onClick={close}>{t("no")}</Button>
    </form>
  );
}

export const TranscriptForm = (): VNode | null => (isOpen.value && isOffered.value ? <Form /> : null);
