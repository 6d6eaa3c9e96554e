// The Calls page: call records with their filters, their export, and one call's details.

import { Activity, Download } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { inTenant, may, staff } from "../../api/session";
import { dateTime } from "../../lib/dates";
import { download } from "../../lib/download";
import { duration, UNKNOWN, zone } from "../../lib/format";
import { submitted, useAction, useFields, useLoad } from "../../lib/hooks";
import { hrefOf, navigate, route } from "../../lib/route";
import { visible } from "../../lib/text";
import { Button } from "../../ui/button";
import { Badge, Notice, Problem } from "../../ui/feedback";
import { Card, type Column, Field, Pager, Table } from "../../ui/layout";
import { AgentField, agentName } from "../../ui/names";
import { Dialog } from "../../ui/overlay";
import { t } from "./messages";
import { Trace } from "./trace";
import "./calls.css";

type Call = Schemas["CallRow"];

const PATH = "/v1/tenants/{tenant}/calls";
/** The address and the API use the same names. */
const FILTERS = ["number", "from", "to", "direction", "cause", "agent", "trunk", "call_id"] as const;
const DIRECTIONS = ["inbound", "outbound", "web", "transfer"];
const FAULTS = ["silence", "shutdown", "lost", "failed"];
const CAUSES = [
  "customer", "agent", "outside", "hung_up", "cancelled", "busy", "no_answer", "rejected", "invalid", "refused", "closed", "callback",
  "voicemail", "menu", "erased", "forwarded", "unconfirmed", "time_limit", ...FAULTS,
  "machine", "abandoned", "completed", "opted_out",
];
const ROWS = 25;

const plain = (text?: string | null): string => (text ? visible(text) : UNKNOWN);
const named = (prefix: string, code?: string | null): string => (t.has(`${prefix}-${code}`) ? t(`${prefix}-${code}`) : plain(code));
const personal = (call: Call, text?: string | null): string => (text ? plain(text) : named("missing", call.numbers_missing));

const columns = (): Column<Call>[] => [
  { label: t("direction"), cell: (call) => named("direction", call.direction) },
  { label: t("caller"), cell: (call) => personal(call, call.from) },
  { label: t("called"), cell: (call) => personal(call, call.to) },
  { label: t("agent"), cell: (call) => <bdi>{call.agent ? agentName(call.agent_name, call.agent) : UNKNOWN}</bdi> },
  { label: t("cause"), cell: (call) => <Badge tone={FAULTS.includes(call.cause ?? "") ? "bad" : "plain"}>{named("cause", call.cause)}</Badge> },
  { label: t("talk"), number: true, cell: (call) => duration(call.talk_ms) },
  { label: t("hold"), number: true, cell: (call) => duration(call.hold_ms) },
  { label: t("loss"), number: true, cell: (call) => (typeof call.loss_percent === "number" ? `${call.loss_percent}%` : UNKNOWN) },
  { label: t("jitter"), number: true, cell: (call) => (typeof call.jitter_ms === "number" ? t("milliseconds", { value: call.jitter_ms.toFixed(1) }) : UNKNOWN) },
];

function Details({ call, onTrace, onClose }: { call: Call; onTrace(): void; onClose(): void }): VNode {
  const facts = [
    [t("began"), dateTime(call.began_ms)],
    ...columns().map((column) => [column.label, column.cell(call)]),
    [t("ring"), duration(call.ring_ms)],
    [t("length"), duration(call.duration_ms)],
    [t("line"), plain(call.channel)],
    [t("trunk"), plain(call.trunk)],
    [t("codec"), plain(call.codec)],
    [t("status"), call.sip_status ?? UNKNOWN],
    [t("call-id"), personal(call, call.call_id)],
  ];
  return (
    <Dialog wide id="call-details" title={t("details")} onClose={onClose}>
      <dl class="call-facts">{facts.map(([label, value]) => <div><dt class="hint">{label}</dt><dd>{value}</dd></div>)}</dl>
      <div class="row">
        <span class="grow">{call.contact && <a href={hrefOf(["conversations", call.contact])}>{t("open-conversation")}</a>}</span>
        {call.call_id && may("write_accounts") && <Button id="trace-call" icon={Activity} onClick={onTrace}>{t("trace")}</Button>}
      </div>
    </Dialog>
  );
}

/** Reads are audited, so the filters apply on Enter and the list does not refresh by itself. */
export function Calls(): VNode {
  const filter = Object.fromEntries(FILTERS.map((name) => [name, route.value.query.get(name)?.trim() ?? ""]));
  const [[fields, bind, set], saving] = [useFields(filter), useAction()];
  const [turn, setTurn] = useState(0);
  const [dialog, setDialog] = useState<{ call?: Call; isTrace?: boolean }>({});
  const key = JSON.stringify([filter, turn]);
  useLayoutEffect(() => set(filter), [key]);
  const [paging, setPaging] = useState({ key, cursors: [] as string[] });
  const cursors = paging.key === key ? paging.cursors : [];
  const [path, query] = [inTenant(), { ...Object.fromEntries(Object.entries(filter).filter(([, value]) => value)), zone }];
  const cursor = cursors.at(-1);
  const { data, error } = useLoad(() => ok(staff.GET(PATH, { params: { path, query: { ...query, cursor, limit: ROWS } } })) as Promise<Schemas["CallPage"]>, [key, cursor]);
  const next = data?.next_cursor;
  function search(): void {
    navigate(hrefOf(["conversations", "calls"], { ...fields, number: fields.number.normalize("NFKC") }));
    setTurn(turn + 1);
  }
  async function save(): Promise<void> {
    download(await ok(staff.GET(PATH, { params: { path, query: { ...query, format: "csv" } }, parseAs: "blob" })), "calls.csv");
  }
  const select = (name: string, codes: string[]): VNode => (
    <Field label={t(name)}>
      <select {...bind(name)}><option value="">{t("all")}</option>{codes.map((code) => <option value={code}>{named(name, code)}</option>)}</select>
    </Field>
  );
  const began: Column<Call> = {
    label: t("began"),
    cell: (call) => <Button small data-action="call-details" title={t("details")} onClick={() => setDialog({ call })}>{dateTime(call.began_ms)}</Button>,
  };
  return (
    <>
      <form id="call-filters" class="card stack" role="search" onSubmit={submitted(search)}>
        <div class="archive-fields">
          <Field label={t("number")}><input type="search" {...bind("number")} /></Field>
          <Field label={t("first-day")}><input type="date" min="1970-01-02" {...bind("from")} /></Field>
          <Field label={t("last-day")}><input type="date" min="1970-01-02" {...bind("to")} /></Field>
          {select("direction", DIRECTIONS)}
          {select("cause", CAUSES)}
          <AgentField field={bind("agent")} empty={t("all")} />
          <Field label={t("trunk")}><input type="search" {...bind("trunk")} /></Field>
          <Field label={t("call-id")}><input type="search" {...bind("call_id")} /></Field>
        </div>
        <div class="row">
          <Button id="search-calls" type="submit" kind="primary">{t("search")}</Button>
          <span class="grow" />
          <Button id="export-calls" icon={Download} disabled={saving.busy} onClick={() => saving.run(save)}>{t("export")}</Button>
          {may("write_accounts") && <Button id="open-trace" icon={Activity} onClick={() => setDialog({ isTrace: true })}>{t("trace")}</Button>}
        </div>
      </form>
      <Problem error={error ?? saving.error} />
      {data?.current === false && <Notice>{t("behind")}</Notice>}
      {!error && (
        <Card>
          <Table id="call-records" caption={t("calls")} columns={[began, ...columns()]} rows={data?.calls}
            attributes={(call) => ({ key: call.id })} empty={t(next ? "no-calls-yet" : "no-calls")} />
          <Pager
            previous={cursors.length > 0 && (() => setPaging({ key, cursors: cursors.slice(0, -1) }))}
            next={!!next && (() => setPaging({ key, cursors: [...cursors, next] }))}
          />
        </Card>
      )}
      {dialog.isTrace && <Trace call={dialog.call} onClose={() => setDialog({})} />}
      {dialog.call && !dialog.isTrace && <Details call={dialog.call} onTrace={() => setDialog({ ...dialog, isTrace: true })} onClose={() => setDialog({})} />}
    </>
  );
}
