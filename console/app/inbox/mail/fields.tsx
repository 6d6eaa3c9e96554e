// The parts that a reply, a forward and a new e-mail share: recipients, subject and attachments.

import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { isComposing } from "../../lib/text";
import { Button } from "../../ui/button";
import { Notice } from "../../ui/feedback";
import { PICTURES, Tray } from "../compose/tray";
import { bytesOf, change, type Draft, mailboxes, type Owner, type Upload } from "./drafts";
import { t } from "./messages";
import "./envelope.css";

/** Ctrl Enter sends. Enter alone does nothing in a header field, and never reaches an offer. */
export const mailKeys = (send: () => void) => (event: KeyboardEvent): void => {
  if (event.key !== "Enter" || event.altKey) return;
  event.stopPropagation();
  if (isComposing(event)) return;
  const isForced = event.ctrlKey || event.metaKey;
  if (isForced || (event.target instanceof HTMLInputElement && event.target.type !== "file")) event.preventDefault();
  if (isForced) send();
};

export function Line({ label, after, children }: { label: string; after?: ComponentChildren; children: ComponentChildren }): VNode {
  return <div class="envelope-line"><label><span>{label}</span>{children}</label>{after}</div>;
}

/** The fields' ids begin with `prefix`. */
export function Headers({ owner, draft, prefix }: { owner: Owner; draft: Draft; prefix: "mail" | "new" }): VNode {
  const [isAsked, setAsked] = useState(false);
  const line = (name: "to" | "cc" | "bcc" | "subject", after?: ComponentChildren): VNode => (
    <Line label={t(`mail-${name}`)} after={after}>
      <input id={`${prefix}-${name}`} type="text" value={draft[name] ?? ""} maxlength={name === "subject" ? 160 : 4000} autocomplete="off" dir="auto"
        inputMode={name === "subject" ? "text" : "email"} spellcheck={name === "subject"} autofocus={prefix === "new" && name === "to"}
        placeholder={name === "to" ? t("mail-addresses") : undefined}
        onFocus={() => name.endsWith("cc") && setAsked(true)} onInput={(event) => change(owner, { [name]: event.currentTarget.value })} />
    </Line>
  );
  function showCopies(): void {
    setAsked(true);
    requestAnimationFrame(() => document.getElementById(`${prefix}-cc`)?.focus());
  }
  return (
    <>
      {line("to", !isAsked && <Button small kind="quiet" id={`${prefix}-copies`} onClick={showCopies}>{t("mail-copies")}</Button>)}
      {(isAsked || draft.cc) && line("cc")}
      {(isAsked || draft.bcc) && line("bcc")}
      {line("subject")}
    </>
  );
}

const pictures = new WeakMap<Upload, Blob>();

function pictureOf(file: Upload): Blob | undefined {
  if (!pictures.has(file) && PICTURES.includes(file.media_type)) {
    const raw = atob(file.base64);
    pictures.set(file, new Blob([new Uint8Array(raw.length).map((_, at) => raw.charCodeAt(at))], { type: file.media_type }));
  }
  return pictures.get(file);
}

export function Attachments({ owner, draft }: { owner: Owner; draft: Draft }): VNode {
  const files = draft.files.map((file, at) => ({ id: `${at}/${file.name}`, name: file.name, bytes: bytesOf(file), blob: pictureOf(file) }));
  return (
    <>
      {draft.lostFiles && <Notice>{t("mail-files-lost")}</Notice>}
      <Tray files={files} onRemove={(id) => change(owner, { files: draft.files.filter((_, at) => files[at].id !== id) })} />
    </>
  );
}

export function SignatureNote({ draft }: { draft: Draft }): VNode | null {
  const signature = mailboxes.value.mailboxes.find((one) => one.name === draft.mailbox)?.signature;
  return signature ? <small class="hint" title={signature}>{t("mail-signed")}</small> : null;
}
