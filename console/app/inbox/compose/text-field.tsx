// The text field of one draft. It stays in place, and keeps the focus, when the chat ends.

import { effect } from "@preact/signals";
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { isComposing, limitField } from "../../lib/text";
import { toast } from "../../ui/feedback";
import { isOnTelephone } from "../phone/lines";
import { wrote } from "../state/actions";
import type { Chat } from "../state/chat";
import { openDialog } from "../state/screen";
import type { Mentions } from "./mentions";
import { t } from "./messages";
import { QUICK_REPLIES } from "./quick-replies";
import { hasFiles, submit, writesMail } from "./submit";

/** Key it by `kind`, so that Undo never brings a note's text into a reply. */
export function TextField({ chat, kind, mentions }: { chat: Chat; kind: "reply" | "note"; mentions: Mentions }): VNode {
  const element = useRef<HTMLTextAreaElement>(null);
  const isMail = writesMail(chat);

  useLayoutEffect(() => {
    const field = element.current;
    if (!field) return;
    limitField(field, (count) => toast(t("cut", { count }), "warn"), () => !writesMail(chat));
    // At once, so that the next key finds the field as the draft is.
    return effect(() => {
      const text = chat.drafts[kind].value;
      if (field.value !== text) field.value = text;
      if (globalThis.CSS?.supports("field-sizing", "content")) return;
      field.style.height = "";
      if (text && field.scrollHeight) field.style.height = `${field.scrollHeight}px`;
    });
  }, []);

  function onInput(event: InputEvent & { currentTarget: HTMLTextAreaElement }): void {
    const field = event.currentTarget;
    // A phone's keyboard sends text without keys.
    if (event.data === "/" && field.value === "/" && !event.isComposing && chat.isServed.peek()) {
      wrote(chat, (field.value = ""));
      return openDialog(QUICK_REPLIES);
    }
    wrote(chat, field.value);
    mentions.follow(field);
  }

  function meaning(event: KeyboardEvent): (() => void) | undefined {
    const [hasText, isForced] = [chat.draft.peek() !== "", event.ctrlKey || event.metaKey];
    if (event.key === "/" && !hasText && !isForced && chat.isServed.peek()) return () => openDialog(QUICK_REPLIES);
    if (event.key !== "Enter" || event.shiftKey) return undefined;
    // Enter in an empty composer is left to the offers. In an e-mail, it begins a new line.
    return isForced || (!isMail && (hasText || hasFiles(chat))) ? () => submit(chat) : undefined;
  }

  function onKeyDown(event: KeyboardEvent): void {
    if (isComposing(event) || event.altKey) return;
    if (mentions.takes(event)) return event.preventDefault();
    const action = meaning(event);
    if (action) event.preventDefault();
    else if (event.key === "Enter" && chat.draft.peek()) event.stopPropagation();
    action?.();
  }

  const hint = !chat.isServed.value ? "failure-not-open" : kind === "note" ? "note-placeholder" : isMail ? "mail-text" : isOnTelephone(chat) ? "call-placeholder" : "placeholder";
  return (
    <textarea ref={element} id="field" dir="auto" rows={2} aria-label={t(kind === "note" ? "whisper" : "field")} placeholder={t(hint)}
      aria-controls={mentions.list ? "mentions" : undefined} aria-activedescendant={mentions.active}
      onInput={onInput} onKeyDown={onKeyDown} onClick={mentions.close} onBlur={mentions.close} />
  );
}
