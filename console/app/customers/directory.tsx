// The list of saved customers, with its search.

import { Ban, Plus, SearchX, Users } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { may } from "../api/session";
import { date } from "../lib/dates";
import { UNKNOWN } from "../lib/format";
import { hrefOf, navigate, route } from "../lib/route";
import { visibleName } from "../lib/text";
import { Avatar } from "../ui/avatar";
import { Button } from "../ui/button";
import { Badge, Empty, Problem } from "../ui/feedback";
import { Card, type Column, Page, Table } from "../ui/layout";
import { usePaged, useSettled } from "../ui/paged";
import { findCustomers } from "./api";
import { CustomerForm } from "./form";
import { t } from "./messages";
import { type Customer, identities, titleOf } from "./record";

export function States({ customer }: { customer: Customer }): VNode {
  return (
    <>
      {customer.blocked && <Badge tone="bad">{t("blocked")}</Badge>}
      {customer.state !== "saved" && <Badge>{t(`state-${customer.state}`)}</Badge>}
    </>
  );
}

function firstOf([first, ...rest]: string[]): VNode {
  return <span class="customer-identity"><bdi>{first ? visibleName(first) : UNKNOWN}</bdi>{rest.length > 0 && <span class="hint"> +{rest.length}</span>}</span>;
}

const columns = (): Column<Customer>[] => [
  {
    label: t("name"),
    cell: (one) => (
      <div class="customer-cell">
        <Avatar name={one.name} />
        <a href={hrefOf(["customers", one.id])}><bdi>{titleOf(one)}</bdi></a>
        <States customer={one} />
      </div>
    ),
  },
  { label: t("email"), cell: (one) => firstOf(identities(one, "emails")) },
  { label: t("phone"), cell: (one) => firstOf(identities(one, "phones")) },
  { label: t("external-id"), cell: (one) => firstOf(identities(one, "external_ids")) },
  { label: t("saved-at"), number: true, cell: (one) => (one.saved_at_ms ? date(one.saved_at_ms) : UNKNOWN) },
];

export function Directory(): VNode {
  const { query } = route.value;
  const [text, blocked] = [query.get("q") ?? "", query.has("blocked")];
  const wanted = useSettled(text.trim());
  const { rows, error, more, busy, reload } = usePaged((after) => findCustomers(wanted, blocked, after), `${blocked} ${wanted}`);
  const [isAdding, setAdding] = useState(false);
  const filter = (q: string, only: boolean): void => navigate(hrefOf(["customers"], { q, blocked: only ? 1 : null }), "replace");
  const add = may("link_customers") && <Button kind="primary" icon={Plus} id="customer-add" onClick={() => setAdding(true)}>{t("add-customer")}</Button>;
  const empty = wanted || blocked
    ? <Empty icon={SearchX} title={t("no-match")}>
        <p>{t(wanted.includes("@") ? "no-match-visitor" : "no-match-lead")}</p>
        {wanted && <a id="search-conversations" href={hrefOf(["conversations"], { q: wanted })}>{t("search-conversations")}</a>}
      </Empty>
    : <Empty icon={Users} title={t("no-customers")}>{t("no-customers-lead")}</Empty>;
  return (
    <Page id="customers" title={t("customers")} lead={t("customers-lead")} actions={add}>
      <Card>
        <div class="row" role="search">
          <input type="search" id="customer-search" class="grow customer-search" value={text} maxlength={128} aria-label={t("search-hint")}
            placeholder={t("search-hint")} onInput={(event) => filter(event.currentTarget.value, blocked)} />
          <Button id="customers-blocked" icon={Ban} aria-pressed={blocked} onClick={() => filter(text, !blocked)}>{t("blocked-only")}</Button>
        </div>
        <Problem error={error} />
        {!!error && <div><Button onClick={reload}>{t("retry")}</Button></div>}
        {rows?.length === 0 && !more && empty}
        {(rows ? rows.length > 0 : !error) && (
          <Table id="customer-list" caption={t("customers")} columns={columns()} rows={rows} attributes={(one) => ({ key: one.id, "data-customer": one.id })} />
        )}
        {more && <Button id="customers-more" disabled={busy} onClick={more}>{t("show-more")}</Button>}
      </Card>
      {isAdding && <CustomerForm onClose={() => setAdding(false)} onSaved={(id) => navigate(hrefOf(["customers", id]))} />}
    </Page>
  );
}
