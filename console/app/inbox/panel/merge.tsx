// Merges the customer on screen into another, whom the agent names by a whole address or number.

import { Merge } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, ok } from "../../api/client";
import { desk } from "../../api/session";
import { submitted, useAction } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { Problem, toast } from "../../ui/feedback";
import { Field } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { fullId } from "../list/model";
import type { Chat } from "../state/chat";
import { closeDialog, dialog, openDialog } from "../state/screen";
import { t } from "./messages";
import { merges } from "./record";

const DIALOG = "customer-merge";

function refusalOf(error: unknown): string | undefined {
  if (!(error instanceof ApiError)) return undefined;
  if (error.slug === "contradictory") return t("same-blocked");
  return error.problem.field === "/into" ? t("same-unknown") : undefined;
}

function Form({ chat }: { chat: Chat }): VNode {
  const [text, setText] = useState("");
  const { busy, error, run } = useAction();
  const refusal = refusalOf(error);
  async function merge(): Promise<void> {
    const params = { path: { conversation: fullId(chat.conversation) } };
    await ok(desk.PUT("/v1/desk/conversations/{conversation}/customer/merge", { params, body: { into: text.trim() } }));
    merges.value += 1;
    closeDialog();
    toast(t("same-merged"), "good");
  }
  return (
    <Dialog id="same-dialog" title={t("same")} onClose={closeDialog}>
      <p class="hint">{t("same-lead")}</p>
      <form class="stack" onSubmit={submitted(() => run(merge))}>
        <Field label={t("same-field")} error={refusal}>
          <input id="same-into" autofocus required autocomplete="off" maxlength={254} value={text} aria-invalid={Boolean(refusal)} onInput={(event) => setText(event.currentTarget.value)} />
        </Field>
        {!refusal && <Problem error={error} />}
        <div class="row actions">
          <Button onClick={closeDialog}>{t("cancel")}</Button>
          <Button type="submit" kind="primary" disabled={busy}>{t("merge")}</Button>
        </div>
      </form>
    </Dialog>
  );
}

export function MergeCustomer({ chat }: { chat: Chat }): VNode {
  return (
    <>
      <Button small kind="quiet" id="same" icon={Merge} onClick={() => openDialog(DIALOG)}>{t("same")}</Button>
      {dialog.value === DIALOG && <Form chat={chat} />}
    </>
  );
}
