// The message field, with its draft, and files that are chosen, pasted or dropped.

import { signal } from "@preact/signals";
import { FileText, Paperclip, SendHorizontal, UserRound, X } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { submitted } from "../lib/hooks";
import { charactersLeft, isComposing, limitField, visibleName } from "../lib/text";
import { useBlobAddress } from "../transcript/file";
import { Button, IconButton } from "../ui/button";
import { askForPerson, sendFile, sendText } from "./actions";
import { isLive, sendTyping } from "./connection";
import { adoptions } from "./identity";
import { t } from "./messages";
import { dueForm } from "./profile";
import { face, isPersonFirst, isTurnedAway, mayAskForPerson, saved, showNote } from "./state";

const FIELD_HEIGHT_MAX_PX = 160;
const COUNT_FROM = 200;
const STAGED_MAX = 10;

/** Pasted and dropped files wait for Send, because a clipboard may hold something else than the customer thinks. */
const staged = signal<File[]>([]);

export const takesFiles = (): boolean => !!face.value.file_bytes_max && !dueForm.value && !isTurnedAway.value;

export function stageFiles(files: Iterable<File>): void {
  if (takesFiles()) staged.value = [...staged.peek(), ...files].slice(0, STAGED_MAX);
}

/** What could not be sent waits again. */
async function sendStaged(): Promise<void> {
  const files = staged.peek();
  staged.value = [];
  for (const [at, file] of files.entries()) if (!(await sendFile(file))) return stageFiles(files.slice(at));
}

/** A file that is refused is dropped. Without a connection, it waits for Send. */
async function sendChosen(input: HTMLInputElement): Promise<void> {
  const files = [...(input.files ?? [])];
  input.value = "";
  for (const [at, file] of files.entries()) if (!(await sendFile(file))) return stageFiles(files.slice(isLive.peek() ? at + 1 : at));
}

function Staged({ file }: { file: File }): VNode {
  const address = useBlobAddress(/^image\/(png|jpeg|gif|webp)$/.test(file.type) ? file : undefined);
  const name = visibleName(file.name);
  return (
    <div class="chat-staged">
      {address ? <img src={address} alt="" /> : <FileText size={20} aria-hidden />}
      <bdi class="grow ellipsis">{name}</bdi>
      <IconButton small icon={X} label={t("file-remove", { name })} onClick={() => (staged.value = staged.peek().filter((one) => one !== file))} />
    </div>
  );
}

export const PersonButton = (): VNode | null =>
  mayAskForPerson.value && !dueForm.value ? <Button class="human" icon={UserRound} onClick={askForPerson}>{t("human")}</Button> : null;

export function Composer(): VNode {
  const field = useRef<HTMLTextAreaElement>(null);
  const [left, setLeft] = useState(COUNT_FROM);

  function measure(element: HTMLTextAreaElement): void {
    element.style.height = "";
    if (element.value && element.scrollHeight) element.style.height = `${Math.min(element.scrollHeight, FIELD_HEIGHT_MAX_PX)}px`;
    setLeft(element.value ? Math.min(COUNT_FROM, charactersLeft(element.value)) : COUNT_FROM);
  }
  useLayoutEffect(() => void (field.current && limitField(field.current, (count) => showNote(t("cut", { count })))), []);
  useLayoutEffect(() => {
    if (!field.current) return;
    field.current.value ||= saved.get("draft") ?? "";
    measure(field.current);
  }, [adoptions.value]);

  function edited(element: HTMLTextAreaElement): void {
    measure(element);
    saved.set("draft", element.value || null);
    if (element.value) sendTyping();
  }
  function submit(): void {
    const element = field.current;
    element?.focus();
    if (!element || isTurnedAway.peek()) return;
    const text = element.value.trim();
    if (text) {
      sendText(text);
      element.value = "";
      edited(element);
    }
    sendStaged();
  }
  function key(event: KeyboardEvent): void {
    if (event.key !== "Enter" || event.shiftKey || isComposing(event)) return;
    event.preventDefault();
    submit();
  }
  function paste(event: ClipboardEvent): void {
    const { files = [], types = [] } = event.clipboardData ?? {};
    // Office programs put a picture of the copied text beside it.
    if (!files.length || !takesFiles() || (types.includes("text/html") && types.includes("text/plain"))) return;
    event.preventDefault();
    stageFiles(files);
  }

  return (
    <form class="chat-composer" onSubmit={submitted(submit)}>
      {!isPersonFirst.value && <PersonButton />}
      {staged.value.length > 0 && <div class="chat-tray">{staged.value.map((file) => <Staged file={file} />)}</div>}
      <div class="chat-field">
        <textarea
          id="field" ref={field} rows={1} dir="auto" placeholder={t("placeholder")} aria-label={t("field")}
          onKeyDown={key} onPaste={paste} onInput={(event) => edited(event.currentTarget)}
        />
        {takesFiles() && (
          <label class="chat-attach attach" title={t("attach")}>
            <Paperclip size={18} aria-hidden />
            <input type="file" multiple aria-label={t("attach")} onChange={(event) => sendChosen(event.currentTarget)} />
          </label>
        )}
        <Button id="send" type="submit" kind="primary" icon={SendHorizontal} title={t("send")} aria-label={t("send")} disabled={isTurnedAway.value}>
          <span>{t("send")}</span>
        </Button>
      </div>
      {left < COUNT_FROM && <small class="hint left">{t("left", { count: left })}</small>}
    </form>
  );
}
