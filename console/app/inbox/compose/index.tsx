// The composer below a thread: a reply or an internal note, each with its own draft.

import { useComputed } from "@preact/signals";
import { AtSign, Lock, Reply, SendHorizontal, Smile, Zap } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { charactersLeft } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { useCards } from "../cards";
import { sending } from "../mail/drafts";
import { ReplyEnvelope, ReplyExtras, ReplyModes } from "../mail/envelope";
import { isMailThread } from "../mail/thread";
import { writeTo } from "../state/actions";
import { advises, type Chat } from "../state/chat";
import { useCommands } from "../state/commands";
import { closeDialog, dialog, openDialog } from "../state/screen";
import { claimed, nameOf } from "../state/store";
import { EmojiPicker } from "./emoji";
import { fieldElement, insertText } from "./field";
import { useMentions } from "./mentions";
import { t } from "./messages";
import { QUICK_REPLIES, QuickReplies } from "./quick-replies";
import { addFiles, readerOf, submit, takesFiles, writesMail } from "./submit";
import { Suggestion } from "./suggestion";
import { TextField } from "./text-field";
import { AttachButton, DropHint, onPasteFiles, Tray, useDrop } from "./tray";
import { removeUpload, startUpload, uploadsOf } from "./uploads";
import "./composer.css";

const WARN_CHARACTERS = 200;

function Room({ chat }: { chat: Chat }): VNode | null {
  const left = useComputed(() => (chat.draft.value && !writesMail(chat) ? Math.min(WARN_CHARACTERS, charactersLeft(chat.draft.value)) : WARN_CHARACTERS)).value;
  return left < WARN_CHARACTERS ? <small class="compose-room">{t("left", { count: left })}</small> : null;
}

function Audience({ chat }: { chat: Chat }): VNode {
  const reader = readerOf(chat);
  const isNamed = reader === "customer" && !writesMail(chat) && claimed.value.length > 1;
  const text = reader === "colleagues" ? t("whisper-hint") : reader === "undecided" ? t("choose-reader") : isNamed && t("writing-to", { name: nameOf(chat) });
  return <span class="mode compose-audience" role="status">{text}</span>;
}

function beginMention(): void {
  const field = fieldElement();
  insertText(/\S$/.test(field?.value.slice(0, field.selectionStart) ?? "") ? " @" : "@");
}

/** Key it by the chat. */
export function Composer({ chat }: { chat: Chat }): VNode {
  const form = useRef<HTMLFormElement>(null);
  const [hasEmoji, setEmoji] = useState(false);
  const [reader, isMail, isServed, isNote] = [readerOf(chat), writesMail(chat), chat.isServed.value, Boolean(chat.internal.value)];
  const kind = isNote ? "note" : "reply";
  const hasEnvelope = isMail && reader === "customer";
  const isListOpen = dialog.value === QUICK_REPLIES;
  const mentions = useMentions(reader === "colleagues");
  const cards = useCards(chat);
  function attach(files: File[]): void {
    addFiles(chat, files);
    fieldElement()?.focus();
  }
  const isDropping = useDrop(form, ".chat", attach);
  useLayoutEffect(() => {
    const paste = onPasteFiles(attach);
    const onPaste = (event: ClipboardEvent): unknown => event.target instanceof Element && event.target.matches("body, .chat *") && !event.target.closest("dialog") && paste(event);
    addEventListener("paste", onPaste);
    return () => removeEventListener("paste", onPaste);
  }, []);

  useCommands(() => [
    isServed && { label: t("canned"), keys: "Alt /", icon: Zap, run: () => openDialog(QUICK_REPLIES) },
    isServed && !advises(chat.role.value) && { label: t(isNote ? "reply" : "whisper"), keys: "Alt N", icon: isNote ? Reply : Lock, run: () => writeTo(chat, !isNote) },
  ]);
  useLayoutEffect(() => () => void (dialog.peek() === QUICK_REPLIES && (dialog.value = null)), []);

  function closeEmoji(symbol?: string): void {
    setEmoji(false);
    if (symbol) insertText(symbol);
    else if (document.activeElement?.closest(".emoji-picker")) fieldElement()?.focus();
  }

  return (
    <div class="composer">
      <Suggestion chat={chat} />
      {cards.row}
      <form ref={form} class="compose" data-to={reader} data-mail={isMail || undefined} onSubmit={(event) => event.preventDefault()}>
        {isListOpen && <QuickReplies chat={chat} />}
        {mentions.list}
        <div class="compose-head" hidden={!isServed}>
          <div class="compose-tabs" title={`${t("key-internal")} (Alt N)`}>
            <button type="button" id="reply" aria-pressed={reader === "customer"} disabled={advises(chat.role.value)} onClick={() => writeTo(chat, false)}>
              {t(isMailThread(chat) ? "reply-mail" : "reply")}
            </button>
            <button type="button" id="whisper" aria-pressed={reader === "colleagues"} onClick={() => writeTo(chat, true)}><Lock size={13} aria-hidden />{t("whisper")}</button>
          </div>
          <Audience chat={chat} />
          {hasEnvelope && <ReplyModes chat={chat} />}
        </div>
        <div class="compose-body">
          {hasEnvelope && <ReplyEnvelope chat={chat} onSend={() => submit(chat)} />}
          <TextField key={kind} chat={chat} kind={kind} mentions={mentions} />
          {hasEnvelope && <ReplyExtras chat={chat} />}
          {!isNote && <Tray files={uploadsOf(chat)} onRemove={(id) => (removeUpload(id), fieldElement()?.focus())} onRetry={(id) => startUpload(chat, id)} />}
        </div>
        <div class="compose-tools">
          <IconButton small id="emoji" icon={Smile} label={t("emoji")} disabled={!isServed} aria-haspopup="dialog" aria-expanded={hasEmoji}
            onClick={() => setEmoji(!hasEmoji)} />
          {takesFiles(chat) && <AttachButton onFiles={attach} />}
          {reader === "colleagues" && <IconButton small id="mention" icon={AtSign} label={t("mention")} onClick={beginMention} />}
          <IconButton small id="canned" icon={Zap} label={t("canned")} title={`${t("canned")} (/)`} disabled={!isServed} aria-haspopup="dialog" aria-expanded={isListOpen}
            onClick={() => (isListOpen ? closeDialog() : openDialog(QUICK_REPLIES))} />
          {cards.button}
          <span class="grow" />
          <Room chat={chat} />
          {isServed && <small class="compose-keys">{isMail ? <kbd>Ctrl Enter</kbd> : t("send-keys")}</small>}
          <Button id="send" kind="primary" small icon={SendHorizontal} disabled={!isServed || (isMail && sending.value.has(chat.conversation))}
            onClick={() => (fieldElement()?.focus(), submit(chat))}>{t(isNote ? "whisper-send" : "send")}</Button>
        </div>
        {isDropping && takesFiles(chat) && <DropHint />}
      </form>
      {hasEmoji && form.current && <EmojiPicker anchor={form.current} onPick={closeEmoji} onClose={() => closeEmoji()} />}
    </div>
  );
}
