// A customer's conversations on all channels, newest first.

import { MessagesSquare } from "lucide-preact";
import type { VNode } from "preact";
import { ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { dateTime } from "../lib/dates";
import { hrefOf } from "../lib/route";
import { visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { channelIcon } from "../ui/channel";
import { Badge, Empty, Loading, Problem } from "../ui/feedback";
import { Card } from "../ui/layout";
import { channelName, queueName, useCatalog } from "../ui/names";
import { usePaged } from "../ui/paged";
import { t } from "./messages";
import type { Customer } from "./record";

type Contact = Schemas["PastContact"];

const PAGE = 20;

function opening({ items, call, reference }: Contact): string {
  const first = items?.find((row) => ["from_customer", "from_seat"].includes(row.item));
  return visibleName(first?.erased ? t("message-erased") : first?.text || first?.file?.name || reference || t(call ? "phone-call" : "no-messages"));
}

function Outcome({ contact: { exit: outcome } }: { contact: Contact }): VNode {
  if (!outcome) return <Badge tone="accent">{t("open")}</Badge>;
  return <Badge tone={outcome === "served" ? "good" : "plain"}>{t(t.has(`outcome-${outcome}`) ? `outcome-${outcome}` : "outcome-other")}</Badge>;
}

export function Contacts({ customer }: { customer: Customer }): VNode {
  const catalog = useCatalog();
  const { rows, error, more, busy } = usePaged(async (cursor) => {
    const params = { path: inTenant({ customer: customer.id }), query: { cursor, items: true, limit: PAGE } };
    const page = await ok(staff.GET("/v1/tenants/{tenant}/customers/{customer}/contacts", { params }));
    return { ...page, rows: page.contacts, next: page.next_cursor };
  }, [customer.id, customer.etag, customer.merged.length].join());
  function row(one: Contact): VNode {
    const kind = catalog?.channels.find(({ account }) => account === one.account_id)?.kind;
    const Icon = channelIcon(one.call ? "voice" : (kind ?? "web"));
    const facts = [dateTime(one.began_ms), channelName(catalog, one.account_id), one.queue && queueName(catalog, one.queue), visibleName(one.agent_name)];
    return (
      <li key={one.contact}>
        <a href={hrefOf(["conversations", one.contact])} data-contact={one.contact}>
          <Icon size={18} aria-hidden />
          <span class="grow"><span class="ellipsis" dir="auto">{opening(one)}</span><small class="hint">{facts.filter(Boolean).join(" · ")}</small></span>
          <Outcome contact={one} />
        </a>
      </li>
    );
  }
  return (
    <Card id="customer-contacts" title={t("conversations")}>
      <Problem error={error} />
      {!rows && !error && <Loading />}
      {rows?.length === 0 && <Empty icon={MessagesSquare} title={t("no-conversations")}>{t("no-conversations-lead")}</Empty>}
      {!!rows?.length && <ul class="customer-contacts">{rows.map(row)}</ul>}
      {more && <Button disabled={busy} onClick={more}>{t("show-more")}</Button>}
    </Card>
  );
}
