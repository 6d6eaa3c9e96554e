// The dialog that erases a customer for good, and then says what remains.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../api/client";
import { staff } from "../api/session";
import { useAction } from "../lib/hooks";
import { hrefOf, navigate } from "../lib/route";
import { Button } from "../ui/button";
import { Notice, Problem } from "../ui/feedback";
import { Field } from "../ui/layout";
import { Dialog } from "../ui/overlay";
import { at } from "./api";
import { t } from "./messages";
import { type Customer, titleOf } from "./record";

function Remaining({ lead, conversations }: { lead: string; conversations: string[] }): VNode | null {
  if (!conversations.length) return null;
  const link = (conversation: string): VNode => <li><a href={hrefOf(["conversations"], { conversation })} target="_blank"><code>{conversation}</code></a></li>;
  return <Notice>{lead}<ul>{conversations.map(link)}</ul></Notice>;
}

function Result({ erasure }: { erasure: Schemas["Erasure"] }): VNode {
  const leave = (): void => navigate(hrefOf(["customers"]), "replace");
  return (
    <Dialog id="erased" title={t("erased-title")} onClose={leave}>
      <p>{t("erased-count", { count: erasure.conversations.length })}</p>
      <Remaining lead={t("erased-linked")} conversations={erasure.linked} />
      <Remaining lead={t("erased-wrote-in")} conversations={erasure.wrote_in} />
      <Remaining lead={t("erased-uncertain")} conversations={erasure.uncertain} />
      {!erasure.wrote_in_complete && <Notice>{t("erased-incomplete")}</Notice>}
      <div class="row actions"><Button kind="primary" id="erased-done" autofocus onClick={leave}>{t("close")}</Button></div>
    </Dialog>
  );
}

export function EraseDialog({ customer, onClose }: { customer: Customer; onClose(): void }): VNode {
  const [choices, setChoices] = useState({ cancel_contacts: true, linked: false, isSure: false });
  const [erasure, setErasure] = useState<Schemas["Erasure"]>();
  const { busy, error, run } = useAction();
  if (erasure) return <Result erasure={erasure} />;
  const { isSure, ...body } = choices;
  const box = (name: keyof typeof choices): VNode => (
    <input type="checkbox" name={name} checked={choices[name]} onChange={(event) => setChoices({ ...choices, [name]: event.currentTarget.checked })} />
  );
  const erase = async (): Promise<void> => setErasure(await ok(staff.POST("/v1/tenants/{tenant}/customers/{customer}/erase", { ...at(customer.id), body })));
  return (
    <Dialog id="erase-dialog" title={t("erase-title", { name: titleOf(customer) })} onClose={() => busy || onClose()}>
      <p>{t("erase-lead")}</p>
      {customer.merged.length > 0 && <Notice>{t("erase-merged", { names: customer.merged.map(titleOf).join(", ") })}</Notice>}
      <Field label={t("erase-cancel")}>{box("cancel_contacts")}</Field>
      <Field label={t("erase-linked")}>{box("linked")}</Field>
      <Field label={t("erase-sure")}>{box("isSure")}</Field>
      <Problem error={error} />
      <div class="row actions">
        <Button autofocus disabled={busy} onClick={onClose}>{t("cancel")}</Button>
        <Button kind="danger" data-confirm disabled={busy || !isSure} onClick={() => run(erase)}>{t("erase")}</Button>
      </div>
    </Dialog>
  );
}
