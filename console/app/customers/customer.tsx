// One customer's page: their record, their conversations, and what the reader's role may do with them.

import { ArrowLeft, Ban, Ellipsis, Eraser, Merge, Pencil, Trash2, UserX } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok } from "../api/client";
import { may, staff } from "../api/session";
import { date } from "../lib/dates";
import { useAction, useLoad } from "../lib/hooks";
import { hrefOf, navigate } from "../lib/route";
import { visible, visibleName } from "../lib/text";
import { Avatar } from "../ui/avatar";
import { Button } from "../ui/button";
import { Empty, Loading, Notice, Problem, toast } from "../ui/feedback";
import { Card } from "../ui/layout";
import { Confirm, MenuButton } from "../ui/overlay";
import { at, idAfterUnmerge, isNotFound } from "./api";
import { Contacts } from "./contacts";
import { States } from "./directory";
import { EraseDialog } from "./erase";
import { CustomerForm } from "./form";
import { MergeDialog } from "./merge";
import { t } from "./messages";
import { attributesOf, type Customer, type CustomerRecord, titleOf, withLastingId } from "./record";

function Details({ record }: { record: CustomerRecord }): VNode {
  const all: [string, string[]][] = [
    [t("email"), record.emails],
    [t("phone"), record.phones],
    [t("external-id"), record.external_ids],
    ...attributesOf(record).map(([key, value]): [string, string[]] => [visibleName(key), [value]]),
    [t("note"), record.note ? [record.note] : []],
  ];
  const facts = all.filter(([, values]) => values.length);
  if (!facts.length) return <p class="hint">{t("no-details")}</p>;
  return (
    <dl class="customer-details">
      {facts.map(([label, values]) => <div><dt><bdi>{label}</bdi></dt>{values.map((value) => <dd><bdi>{visible(value)}</bdi></dd>)}</div>)}
    </dl>
  );
}

/** `show` reads the customer again, under the id that a change has given them. */
function Loaded({ customer, show }: { customer: Customer; show(id?: string): void }): VNode {
  const [open, setOpen] = useState<"edit" | "merge" | "block" | "remove" | "erase">();
  const { busy, error, run } = useAction();
  const close = (): void => setOpen(undefined);
  const [name, mayEdit, mayErase] = [titleOf(customer), may("link_customers"), may("erase_customers")];
  const isReadable = ["saved", "unsaved"].includes(customer.state);
  const block = async (): Promise<void> => show((await ok(staff.PUT("/v1/tenants/{tenant}/customers/{customer}/block", at(customer.id)))).id);
  const unblock = async (): Promise<void> => show((await ok(staff.DELETE("/v1/tenants/{tenant}/customers/{customer}/block", at(customer.id)))).id);
  async function unmerge(record: CustomerRecord): Promise<void> {
    await ok(staff.DELETE("/v1/tenants/{tenant}/customers/{customer}/merge", at(record.id)));
    toast(t("unmerged", { name: titleOf(record) }), "good");
    const id = await idAfterUnmerge(customer);
    if (id) show(id);
    else navigate(hrefOf(["customers"]), "replace");
  }
  async function remove(): Promise<void> {
    await ok(staff.DELETE("/v1/tenants/{tenant}/customers/{customer}", at(customer.id)));
    navigate(hrefOf(["customers"]), "replace");
  }
  const more = [
    mayEdit && !customer.blocked && { id: "customer-block", icon: Ban, label: t("block"), run: () => setOpen("block") },
    mayEdit && customer.state !== "unsaved" && { id: "customer-remove", icon: Trash2, label: t("remove"), run: () => setOpen("remove") },
    mayErase && { id: "customer-erase", icon: Eraser, label: t("erase"), danger: true, run: () => setOpen("erase") },
  ];
  return (
    <>
      <header class="row customer-head">
        <Avatar name={customer.name} size={56} />
        <div class="grow heading">
          <div class="row"><h1><bdi>{name}</bdi></h1><States customer={customer} /></div>
          <p class="hint">{customer.state !== "saved" ? t(`lead-${customer.state}`) : customer.saved_at_ms && t("saved-on", { date: date(customer.saved_at_ms) })}</p>
        </div>
        {mayEdit && isReadable && <Button id="customer-edit" icon={Pencil} onClick={() => setOpen("edit")}>{t("edit")}</Button>}
        {mayEdit && isReadable && <Button id="customer-merge" icon={Merge} onClick={() => setOpen("merge")}>{t("merge")}</Button>}
        {more.some(Boolean) && <MenuButton id="customer-more" class="icon" icon={Ellipsis} aria-label={t("more")} placement="bottom-end" items={more} />}
      </header>
      {customer.blocked && (
        <Notice tone="bad">
          <div class="row">
            <span class="grow heading">{t("blocked-lead")}</span>
            {mayEdit && <Button small id="customer-unblock" disabled={busy} onClick={() => run(unblock)}>{t("unblock")}</Button>}
          </div>
        </Notice>
      )}
      <Problem error={error} />
      <div class="customer-columns">
        <div class="stack">
          <Card id="customer-record" title={t("details")}><Details record={customer} /></Card>
          {customer.merged.map((record) => (
            <Card key={record.id} title={titleOf(record)} lead={t("merged-record")}
              actions={mayEdit && <Button small data-unmerge={record.id} disabled={busy} onClick={() => run(() => unmerge(record))}>{t("unmerge")}</Button>}>
              <Details record={record} />
            </Card>
          ))}
        </div>
        <Contacts customer={customer} />
      </div>
      {open === "edit" && <CustomerForm customer={customer} onClose={() => (close(), show())} onSaved={show} />}
      {open === "merge" && <MergeDialog customer={customer} onClose={close} onMerged={show} />}
      {open === "erase" && <EraseDialog customer={customer} onClose={close} />}
      {open === "block" && <Confirm title={t("block-title", { name })} action={t("block")} onConfirm={block} onClose={close}><p>{t("block-lead")}</p></Confirm>}
      {open === "remove" && <Confirm title={t("remove-title", { name })} action={t("remove")} onConfirm={remove} onClose={close}><p>{t("remove-lead")}</p></Confirm>}
    </>
  );
}

/** `id` is any id that finds the customer, such as one of their conversations. */
export function CustomerPage({ id }: { id: string }): VNode {
  const { data: last, error, reload } = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/customers/{customer}", at(id))).then(withLastingId), [id]);
  const show = (now?: string): unknown => (!now || now === id ? reload() : navigate(hrefOf(["customers", now]), "replace"));
  const isUnknown = isNotFound(error);
  const data = isUnknown ? undefined : last;
  return (
    <div class="page stack" id="customer-page" data-customer={data?.id}>
      <a class="customer-back" href={hrefOf(["customers"])}><ArrowLeft size={16} aria-hidden />{t("customers")}</a>
      {!data && <h1 class="unseen">{t("customers")}</h1>}
      {isUnknown ? <Empty icon={UserX} title={t("unknown")}>{t("unknown-lead")}</Empty> : <Problem error={error} />}
      {data ? <Loaded customer={data} show={show} /> : !error && <Loading />}
    </div>
  );
}
