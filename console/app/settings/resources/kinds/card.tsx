// Next-best action: the rules for the desk's cards, and how each card has done.

import { Sparkles } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../../../api/client";
import { inTenant, staff } from "../../../api/session";
import { useLoad } from "../../../lib/hooks";
import { visibleName } from "../../../lib/text";
import { Badge, Problem } from "../../../ui/feedback";
import { Card, type Column, Table } from "../../../ui/layout";
import { type Option, SelectField } from "../../form";
import { listResources, queueOptions } from "../api";
import { useForm } from "../context";
import { Choices, Entries, Part } from "../groups";
import { textOf } from "../json";
import type { Listing } from "../list";
import { t } from "../messages";
import { Setting } from "../setting";

const ACTIONS = ["reply", "form", "tool", "transfer"];
const SIGNALS = ["pleased", "unhappy", "angry", "account_security", "regulator", "legal", "press", "self_harm", "danger", "health", "minor"];
const COUNTS = ["shown", "used", "dismissed", "solved", "unsolved"] as const;

function Records({ only }: { only?: string }): VNode | null {
  const { data, error } = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/cards", { params: { path: inTenant() } })), []);
  const rows = data?.cards.filter(({ id }) => !only || id === only) ?? [];
  const columns: Column<Schemas["CardRecord"]>[] = [
    { label: t("card-title"), cell: (row) => <>{visibleName(row.title)} {row.id.startsWith("faq-") && <Badge>{t("card-faq")}</Badge>}{row.broken && <Badge tone="warn">{t("card-broken")}</Badge>}</> },
    ...COUNTS.map((name) => ({ label: t(`card-${name}`), number: true, cell: (row: Schemas["CardRecord"]) => row.counts[name] })),
  ];
  if (rows.length === 0) return <Problem error={error} />;
  return <Card id="card-records" title={t("card-records")} lead={t("card-records-hint")}><Table caption={t("card-records")} columns={columns} rows={rows} /></Card>;
}

function Fields(): VNode {
  const form = useForm();
  const { data = [] } = useLoad(listResources, []);
  const [picked, pick] = useState("reply");
  const action = ACTIONS.find((one) => form.get(`/${one}`)) ?? picked;
  const queues = queueOptions(form.policy);
  const targets = action === "transfer" ? queues : data.filter(({ kind }) => kind === action).map(({ name }): Option => [name, visibleName(name)]);
  for (const one of ACTIONS) form.shown.add(`/${one}`);
  return (
    <>
      <Part id="card-does">
        <Setting at="/title" label="card-title" required />
        <SelectField name="action" label={t("card-action")} disabled={form.disabled} value={action} options={ACTIONS.map((one): Option => [one, t(`card-${one}`)])}
          set={(to) => (form.set(`/${action}`, undefined), pick(to ?? "reply"))} />
        <Setting key={action} at={`/${action}`} label={`card-${action}`} required wide rows={3} options={action === "reply" ? undefined : targets} />
        <Setting at="/sales" label="card-sales" />
      </Part>
      <Part id="card-when">
        <Setting at="/phrases" label="card-phrases" />
        <Setting at="/intents" label="card-intents" />
        <Choices at="/signals" label="card-signals" options={SIGNALS.map((one): Option => [one, t(`card-${one}`)])} />
        <Choices at="/queues" label="card-queues" options={queues} />
        <Entries at="/attributes" title={String} keyLabel={t("card-attribute")} first="">{(at) => <Setting at={at} label="card-value" required />}</Entries>
      </Part>
      {form.saved && <Records only={`rule-${form.name}`} />}
    </>
  );
}

export const cards: Listing = {
  id: "cards",
  icon: Sparkles,
  kinds: { card: { Fields, summary: (settings) => textOf(settings.title) } },
  variants: [{ id: "card", kind: "card", icon: Sparkles, name: "card" }],
  More: () => <Records />,
};
