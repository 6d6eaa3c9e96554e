// The audit log of the whole server or of one tenant, newest first, each action with its outcome.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { inTenant, staff, staffGrant } from "../../api/session";
import { clock, date } from "../../lib/dates";
import { submitted, useLoad } from "../../lib/hooks";
import { hrefOf } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Badge, Loading, Problem, type Tone } from "../../ui/feedback";
import { type Column, Page, Table, Tabs } from "../../ui/layout";
import { binder, type PageProps, SelectField, TextField } from "../form";
import { t } from "./messages";
import "./system.css";

type AuditRecord = Schemas["TenantAuditRecord"];
type Row = AuditRecord & { result: AuditRecord };

interface Filters {
  action?: string;
  actor?: string;
  outcome?: string;
  from?: string;
  to?: string;
}

/** Where a page begins. `outcomes` are those of the newer page, whose requests may be on this one. */
interface Cursor {
  before: number;
  outcomes: AuditRecord[];
}

interface AuditPage {
  rows: Row[];
  older?: Cursor;
}

const PAGE_RECORDS = 50;
const TONES: Record<string, Tone> = { asked: "plain", done: "good", refused: "warn", failed: "bad" };
const FILTERED = ["done", "refused", "failed"] as const;

/** The requests among `records`, each with its outcome if that is among `outcomes`. */
export function withOutcomes(records: AuditRecord[], outcomes: AuditRecord[]): Row[] {
  const results = new Map(outcomes.map((record) => [record.of, record]));
  return records.filter((record) => !record.of).map((record) => ({ ...record, result: results.get(record.n) ?? record }));
}

async function readServer(cursor?: Cursor): Promise<AuditPage> {
  const read = (after: number | undefined, limit: number) => ok(staff.GET("/v1/audit", { params: { query: { after, limit } } }));
  const top = cursor?.before ?? Number.parseInt((await read(undefined, 1)).head, 10);
  const after = Math.max(0, top - PAGE_RECORDS);
  // An outcome is a later record, which may be on the next page.
  const { records } = await read(after, 4 * PAGE_RECORDS);
  return { rows: withOutcomes(records.filter(({ n }) => n <= top), records).reverse(), older: after > 0 ? { before: after, outcomes: [] } : undefined };
}

async function readTenant({ action, actor, outcome, from, to }: Filters, cursor?: Cursor): Promise<AuditPage> {
  const moment = (day: string | undefined, time: string): number | undefined => (day ? Math.max(0, new Date(`${day}T${time}`).getTime()) : undefined);
  const query = {
    action: action?.trim(), actor: actor?.trim(), outcome: FILTERED.find((one) => one === outcome), from_ms: moment(from, "00:00"), to_ms: moment(to, "23:59:59.999"),
    before: cursor?.before, limit: PAGE_RECORDS,
  };
  const { records, next } = await ok(staff.GET("/v1/tenants/{tenant}/audit", { params: { path: inTenant(), query } }));
  const outcomes = [...(cursor?.outcomes ?? []), ...records.filter((record) => record.of)];
  const rows = outcome ? records.map((record) => ({ ...record, result: record })) : withOutcomes(records, outcomes);
  return { rows, older: next ? { before: Number(next), outcomes } : undefined };
}

function FilterBar({ apply }: { apply(filters: Filters): void }): VNode {
  const [filters, setFilters] = useState<Filters>({});
  const bind = binder(filters, setFilters);
  return (
    <form class="row system-filters" id="audit-filters" onSubmit={submitted(() => apply({ ...filters }))}>
      <div class="fields grow">
        <TextField label={t("action")} placeholder="token" {...bind("action")} />
        <TextField label={t("who")} placeholder="user:ada" {...bind("actor")} />
        <SelectField label={t("outcome")} options={[["", t("any")], ...FILTERED.map((one) => [one, t(`outcome-${one}`)] as const)]} {...bind("outcome")} />
        <TextField label={t("from")} type="date" {...bind("from")} />
        <TextField label={t("to")} type="date" min={filters.from} {...bind("to")} />
      </div>
      <Button type="submit" id="filter">{t("filter")}</Button>
    </form>
  );
}

function actorOf({ actor: { name, role, from } }: Row): VNode {
  if (role === "outside") return <span class="hint">{t("outsider")}</span>;
  return <><bdi>{visibleName(name)}</bdi><div class="hint">{[t.has(`role-${role}`) ? t(`role-${role}`) : role, from].filter(Boolean).join(" · ")}</div></>;
}

/** An action such as `queue.write` in words, or its code if the page has no words for it. */
export function actionText(action: string): string {
  const [subject, verb] = action.split(".");
  if (t.has(`audited-${subject}-${verb}`)) return t(`audited-${subject}-${verb}`);
  return t.has(`subject-${subject}`) && t.has(`verb-${verb}`) ? t("audited", { subject: t(`subject-${subject}`), verb: t(`verb-${verb}`) }) : visibleName(action);
}

function Records({ isServer }: { isServer: boolean }): VNode {
  const [view, setView] = useState<{ filters: Filters; cursors: Cursor[] }>({ filters: {}, cursors: [] });
  const { filters, cursors } = view;
  const { data, error, reload } = useLoad(() => (isServer ? readServer(cursors.at(-1)) : readTenant(filters, cursors.at(-1))), [view]);
  const columns: Column<Row>[] = [
    { label: t("time"), cell: (row) => <span data-record={row.n} title={`#${row.n}`}>{clock(row.at_ms)}<div class="hint">{date(row.at_ms)}</div></span> },
    { label: t("who"), cell: actorOf },
    { label: t("action"), cell: (row) => <>{actionText(row.action)}<div class="hint system-path">{visibleName(`${row.action} ${row.details.path ?? ""}`)}</div></> },
    {
      label: t("outcome"),
      cell: ({ result: { outcome, details } }) => <span title={details.status?.toString()}><Badge tone={TONES[outcome]}>{outcome in TONES ? t(`outcome-${outcome}`) : outcome}</Badge></span>,
    },
  ];
  const older = data?.older;
  return (
    <>
      {!isServer && <FilterBar apply={(chosen) => setView({ filters: chosen, cursors: [] })} />}
      <Problem error={error} />
      {!data ? !error && <Loading /> : (
        <section class="card stack entry-list">
          <div class="row">
            <span class="hint grow">{isServer && t("audit-local")}</span>
            <Button small id="newer" onClick={() => (cursors.length > 0 ? setView({ filters, cursors: cursors.slice(0, -1) }) : reload())}>{t("newer")}</Button>
            <Button small id="older" disabled={!older} onClick={() => older && setView({ filters, cursors: [...cursors, older] })}>{t("older")}</Button>
          </div>
          <Table caption={t("tab-audit")} columns={columns} rows={data.rows} empty={older && t("none-on-page")} />
        </section>
      )}
    </>
  );
}

export function Audit({ parts }: PageProps): VNode {
  const isBound = !!staffGrant.value?.me.tenant;
  const scope = isBound || parts[0] === "tenant" ? "tenant" : "server";
  const tabs = ["server", "tenant"].map((name) => ({ name: `audit-${name}`, label: t(`scope-${name}`), href: hrefOf(["settings", "audit", name]) }));
  return (
    <Page title={t("tab-audit")} lead={t("audit-lead")}>
      {!isBound && <Tabs label={t("tab-audit")} tabs={tabs} current={`audit-${scope}`} />}
      <Records key={scope} isServer={scope === "server"} />
    </Page>
  );
}
