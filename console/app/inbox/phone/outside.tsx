// The dialog that transfers a call to an outside number, or consults that number first.

import { signal } from "@preact/signals";
import { Phone, PhoneForwarded } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { submitted, useAction } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { Notice } from "../../ui/feedback";
import { Dialog } from "../../ui/overlay";
import type { Chat } from "../state/chat";
import { closeDialog, dialog, openDialog } from "../state/screen";
import { post, stateOf } from "./control";
import { DialProblem, NumberField } from "./dial";
import { activeCall, isOnTelephone, lineOf } from "./lines";
import { t } from "./messages";

export const OUTSIDE = "outside";

/** The call that the dialog was opened for. */
const subject = signal<{ chat: Chat; call?: string } | null>(null);

export function mayCallOutside(chat: Chat): boolean {
  const call = activeCall(chat);
  return Boolean(call && !call.isRinging && !chat.role.value && lineOf(chat)?.dials && !stateOf(call).outside);
}

export function openOutside(chat: Chat): void {
  subject.value = { chat, call: activeCall(chat)?.id };
  openDialog(OUTSIDE);
}

export function OutsideButton({ chat }: { chat: Chat }): VNode | null {
  return mayCallOutside(chat) ? <Button id="to-outside" icon={PhoneForwarded} onClick={() => openOutside(chat)}>{t("outside")}</Button> : null;
}

export function OutsideDialog(): VNode | null {
  const [number, setNumber] = useState("");
  const { busy, error, run } = useAction();
  if (!subject.value) return null;
  const { chat, call } = subject.value;
  const isOver = activeCall(chat)?.id !== call;
  const isDisabled = busy || isOver || !number.trim();
  const send = (action: "consult_outside" | "transfer_outside"): unknown => isDisabled || run(async () => {
    await post(chat, { action, number: number.normalize("NFKC").trim() });
    if (dialog.peek() === OUTSIDE) closeDialog();
  });
  return (
    <Dialog id="outside-dialog" title={t("outside")} onClose={closeDialog}>
      <form class="stack" onSubmit={submitted(() => send("consult_outside"))}>
        <NumberField number={number} setNumber={setNumber} />
        {isOver ? <Notice>{t("call-item-ended")}</Notice> : <DialProblem error={error} />}
        <p class="hint">{t("outside-lead")}</p>
        <Button type="submit" id="outside-consult" kind="primary" icon={Phone} disabled={isDisabled}>{t("outside-consult")}</Button>
        {isOnTelephone(chat) && (
          <Button id="outside-transfer" icon={PhoneForwarded} disabled={isDisabled} onClick={() => send("transfer_outside")}>{t("outside-transfer")}</Button>
        )}
      </form>
    </Dialog>
  );
}
