// The dialog that merges two customers: find the duplicate, then choose whose record stays in front.

import { ArrowLeftRight } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok } from "../api/client";
import { staff } from "../api/session";
import { useAction } from "../lib/hooks";
import { visibleName } from "../lib/text";
import { Avatar } from "../ui/avatar";
import { Button } from "../ui/button";
import { Loading, Notice, Problem, toast } from "../ui/feedback";
import { Dialog } from "../ui/overlay";
import { usePaged, useSettled } from "../ui/paged";
import { at, findCustomers } from "./api";
import { t } from "./messages";
import { type Customer, identities, titleOf } from "./record";

function Summary({ customer }: { customer: Customer }): VNode {
  const known = (["emails", "phones", "external_ids"] as const).flatMap((kind) => identities(customer, kind));
  return (
    <>
      <Avatar name={customer.name} />
      <span class="grow"><strong><bdi>{titleOf(customer)}</bdi></strong><small class="hint"><bdi>{visibleName(known.join(" · "))}</bdi></small></span>
    </>
  );
}

function Picker({ except, onPick }: { except: string; onPick(customer: Customer): void }): VNode {
  const [text, setText] = useState("");
  const wanted = useSettled(text.trim());
  const { rows, error, more, busy } = usePaged((after) => findCustomers(wanted, false, after), wanted);
  const others = rows?.filter(({ id }) => id !== except);
  return (
    <>
      <input type="search" id="merge-search" autofocus value={text} maxlength={128} aria-label={t("search-hint")} placeholder={t("search-hint")}
        onInput={(event) => setText(event.currentTarget.value)} />
      <Problem error={error} />
      <div class="customer-choices">
        {others?.map((one) => (
          <button type="button" key={one.id} class="customer-summary" data-customer={one.id} onClick={() => onPick(one)}><Summary customer={one} /></button>
        ))}
        {!others && !error && <Loading />}
        {others?.length === 0 && <p class="hint" role="status">{t("no-match-lead")}</p>}
        {more && <Button small disabled={busy} onClick={more}>{t("show-more")}</Button>}
      </div>
    </>
  );
}

export function MergeDialog({ customer, onClose, onMerged }: { customer: Customer; onClose(): void; onMerged(id: string): void }): VNode {
  const [pair, setPair] = useState<{ main: Customer; duplicate: Customer }>();
  const { busy, error, run } = useAction();
  async function merge(main: Customer, duplicate: Customer): Promise<void> {
    const merged = await ok(staff.PUT("/v1/tenants/{tenant}/customers/{customer}/merge", { ...at(duplicate.id), body: { into: main.id } }));
    toast(t("merged"), "good");
    onClose();
    onMerged(merged.id);
  }
  return (
    <Dialog id="merge-dialog" title={t("merge-title")} onClose={onClose}>
      <p class="hint">{t("merge-lead")}</p>
      {!pair ? <Picker except={customer.id} onPick={(duplicate) => setPair({ main: customer, duplicate })} /> : (
        <>
          <h3>{t("merge-main")}</h3>
          <div class="customer-summary boxed" id="merge-main"><Summary customer={pair.main} /></div>
          <h3>{t("merge-duplicate")}</h3>
          <div class="customer-summary boxed"><Summary customer={pair.duplicate} /></div>
          {pair.main.blocked !== pair.duplicate.blocked && <Notice>{t("merge-blocked")}</Notice>}
          <Problem error={error} />
          <div class="row actions">
            <Button kind="quiet" id="merge-swap" icon={ArrowLeftRight} onClick={() => setPair({ main: pair.duplicate, duplicate: pair.main })}>{t("merge-swap")}</Button>
            <Button onClick={() => setPair(undefined)}>{t("back")}</Button>
            <Button kind="primary" id="merge-confirm" disabled={busy} onClick={() => run(() => merge(pair.main, pair.duplicate))}>{t("merge")}</Button>
          </div>
        </>
      )}
    </Dialog>
  );
}
