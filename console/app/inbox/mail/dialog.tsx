// The dialog for a new e-mail or a forward. Each has a draft of its own, so nothing written for the customer goes to a supplier.

import { signal } from "@preact/signals";
import { SendHorizontal } from "lucide-preact";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { bytesText, freshId, visible, visibleName } from "../../lib/text";
import type { Item } from "../../transcript/item";
import { Button } from "../../ui/button";
import { toast } from "../../ui/feedback";
import { Dialog } from "../../ui/overlay";
import { AttachButton, DropHint, onPasteFiles, useDrop } from "../compose/tray";
import type { Chat } from "../state/chat";
import { closeDialog, dialog, openDialog } from "../state/screen";
import { attachToMail, change, type Draft, drafts, mailboxes, mailboxOf, NEW, placeOf, putDraft, sending } from "./drafts";
import { Attachments, Headers, Line, mailKeys, SignatureNote } from "./fields";
import { t } from "./messages";
import { sendDraft } from "./send";
import { type Mail, mailOf } from "./thread";

const NAME = "mail";
/** The draft in the dialog, and the e-mail that it forwards. */
const writing = signal<{ key: string; original?: Mail }>({ key: NEW });

function open(key: string, fresh: Partial<Draft> & { mailbox: string }, original?: Mail): void {
  putDraft(key, drafts.peek()[key] ?? { id: freshId(), to: "", cc: "", subject: "", text: "", files: [], ...fresh });
  writing.value = { key, original };
  openDialog(NAME);
}

export function openNewMail(): void {
  const names = mailboxes.peek().mailboxes.map((one) => one.name);
  open(NEW, { mailbox: names[0] });
  if (!names.includes(drafts.peek()[NEW]?.mailbox ?? "")) change(NEW, { mailbox: names[0] });
}

export function openForward(chat: Chat, item: Item): void {
  const mail = mailOf(item).data;
  if (!mail) return;
  const forward = { conversation: chat.conversation, parts: mail.attachments.map((_, at) => at + 1) };
  const subject = `Fwd: ${mail.subject.replace(/^(\s*(re|fwd?)\s*:)+/i, "").trim()}`.slice(0, 160);
  open(`forward/${chat.conversation}/${item.conversation}/${item.n}`, { mailbox: mailboxOf(chat, mail), subject, forward, ...placeOf(item) }, mail);
}

function Original({ owner, mail, forward }: { owner: string; mail: Mail; forward: NonNullable<Draft["forward"]> }): VNode {
  const { parts } = forward;
  const toggle = (part: number): void => change(owner, { forward: { ...forward, parts: parts.includes(part) ? parts.filter((one) => one !== part) : [...parts, part] } });
  return (
    <>
      <small class="hint">{t("mail-forward-lead")}</small>
      <blockquote tabindex={0} dir="auto" aria-label={t("mail-fold-quote")}>
        {t("mail-from")}: {visibleName(mail.from?.address)}{"\n"}{visible(mail.parts.map((part) => part.text.trim()).join("\n\n"))}
      </blockquote>
      {mail.attachments.length > 0 && (
        <div class="row" role="group" aria-label={t("mail-forward-files")}>
          {mail.attachments.map((file, at) => (
            <label key={at} class="envelope-check">
              <input type="checkbox" data-part={at + 1} checked={parts.includes(at + 1)} onChange={() => toggle(at + 1)} />
              <bdi>{visibleName(file.name)}</bdi> {bytesText(file.bytes)}
            </label>
          ))}
        </div>
      )}
    </>
  );
}

function Form({ owner, draft, original }: { owner: string; draft: Draft; original?: Mail }): VNode {
  const box = useRef<HTMLDivElement>(null);
  const [problem, setProblem] = useState<string>();
  const addFiles = (files: File[]): void => void attachToMail(owner, files);
  const isDropping = useDrop(box, "dialog", addFiles);
  const isSending = sending.value.has(owner);

  function finish(): void {
    if (dialog.peek() === NAME && writing.peek().key === owner) closeDialog();
    putDraft(owner, undefined);
  }

  async function send(): Promise<void> {
    const result = await sendDraft(owner, drafts.peek()[owner]?.text ?? "");
    setProblem(result.problem);
    if (result.problem && !box.current) toast(t("failed", { why: result.problem }), "bad");
    if (!result.done) return;
    finish();
    toast(t("mail-queued"), "good");
  }

  return (
    <div ref={box} class="new-mail" onKeyDown={mailKeys(send)} onPaste={onPasteFiles(addFiles)}>
      <div class="envelope">
        <Line label={t("mail-from")}>
          <select id="new-from" value={draft.mailbox} disabled={Boolean(draft.forward)} onChange={(event) => change(owner, { mailbox: event.currentTarget.value })}>
            {mailboxes.value.mailboxes.map((one) => <option key={one.name} value={one.name}>{visibleName(one.address)}</option>)}
          </select>
        </Line>
        <Headers owner={owner} draft={draft} prefix="new" />
      </div>
      <textarea id="new-text" dir="auto" rows={original ? 5 : 10} aria-label={t("mail-text")} placeholder={t("mail-text")} readOnly={isSending}
        value={draft.text} onInput={(event) => change(owner, { text: event.currentTarget.value })} />
      <div class="envelope envelope-extras">
        {original && draft.forward && <Original owner={owner} mail={original} forward={draft.forward} />}
        <Attachments owner={owner} draft={draft} />
      </div>
      {problem && <p class="notice bad" role="alert">{problem}</p>}
      <div class="row">
        <AttachButton onFiles={addFiles} />
        <SignatureNote draft={draft} />
        <span class="grow" />
        <Button kind="quiet" id="new-discard" disabled={isSending} onClick={finish}>{t("mail-discard")}</Button>
        <Button kind="primary" id="new-send" icon={SendHorizontal} title="Ctrl Enter" disabled={isSending} onClick={send}>{t("send")}</Button>
      </div>
      {isDropping && <DropHint />}
    </div>
  );
}

/** Closing it keeps the draft. */
export function MailDialog(): VNode | null {
  const { key, original } = writing.value;
  const draft = dialog.value === NAME && drafts.value[key];
  if (!draft) return null;
  return (
    <Dialog id="mail-dialog" wide title={t(draft.forward ? "mail-forward-title" : "mail-new")} onClose={closeDialog}>
      <Form key={key} owner={key} draft={draft} original={original} />
    </Dialog>
  );
}
