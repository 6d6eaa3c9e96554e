// The customer's chat, as a page of its own or inside the widget.

import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Button } from "../ui/button";
import { Composer, PersonButton, stageFiles, takesFiles } from "./composer";
import { linkState, send } from "./connection";
import { Conversation } from "./conversation";
import { DetailsForm } from "./details";
import { Header, OtherChats } from "./header";
import { t } from "./messages";
import { Notices } from "./notices";
import { dueForm } from "./profile";
import { isEmbedded, wantsFocus } from "./site";
import { isElder, isPersonFirst, isUnderWay, newest, note, stage } from "./state";
import { TranscriptForm } from "./transcript-mail";
import { VideoPanel } from "./video";
import "./chat.css";

/** The message field, or the form that is due in its place. The focus moves along when one replaces the other. */
function Footer(): VNode {
  const box = useRef<HTMLDivElement>(null);
  const form = dueForm.value;
  const isWanted = wantsFocus.value;
  const hadFocus = box.current?.contains(document.activeElement);
  useLayoutEffect(() => {
    const hasLostFocus = hadFocus && !box.current?.contains(document.activeElement);
    if (isWanted || hasLostFocus) box.current?.querySelector<HTMLElement>("input:not([type=file]), textarea")?.focus();
    if (isWanted) wantsFocus.value = false;
  });
  return (
    <div ref={box} class="chat-footer">
      {note.value && <div class="chat-card chat-note note" role="alert" data-good={note.value.isGood || undefined}>{note.value.text}</div>}
      {form ? <DetailsForm key={form.kind} {...form} /> : <Composer />}
    </div>
  );
}

function ConfirmLeave({ onClose }: { onClose(): void }): VNode {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => box.current?.querySelector<HTMLElement>("button:last-child")?.focus(), []);
  function answer(leaves: boolean): void {
    if (leaves) send("leave");
    wantsFocus.value = true;
    onClose();
  }
  function key(event: KeyboardEvent): void {
    if (event.key !== "Escape") return;
    event.stopPropagation();
    answer(false);
  }
  return (
    <div ref={box} class="chat-card chat-confirm sure" role="alertdialog" aria-label={t("leave-sure")} onKeyDown={key}>
      <strong class="grow">{t("leave-sure")}</strong>
      <Button kind="primary" onClick={() => answer(true)}>{t("yes")}</Button>
      <Button onClick={() => answer(false)}>{t("no")}</Button>
    </div>
  );
}

export function Page(): VNode {
  const [isLeaving, setLeaving] = useState(false);
  const [isDropping, setDropping] = useState(false);
  if (isLeaving && !isUnderWay.value) setLeaving(false);
  function drag(event: DragEvent): void {
    if (!event.dataTransfer?.types.includes("Files")) return;
    // Otherwise the browser would leave the chat to show the file.
    event.preventDefault();
    setDropping(event.type === "dragover" && takesFiles());
    if (event.type === "drop") stageFiles(event.dataTransfer.files);
  }
  return (
    <main
      class={isElder.value ? "chat elder" : "chat"}
      data-stage={stage.value} data-link={linkState.value} data-n={newest.value} data-embedded={isEmbedded || undefined}
      onDragOver={drag} onDragLeave={drag} onDrop={drag}
    >
      {isPersonFirst.value && <PersonButton />}
      <Header onLeave={() => setLeaving(true)} />
      <OtherChats />
      <Notices />
      <VideoPanel />
      <Conversation />
      {isLeaving && <ConfirmLeave onClose={() => setLeaving(false)} />}
      <TranscriptForm />
      <Footer />
      {isDropping && <div class="chat-drop">{t("file-drop")}</div>}
    </main>
  );
}
