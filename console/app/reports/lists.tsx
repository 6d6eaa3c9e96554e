// What needs attention now: overdue replies and tickets.

import { CircleCheck, Ticket } from "lucide-preact";
import type { VNode } from "preact";
import { ok, type Schemas } from "../api/client";
import { inTenant, may, now, staff } from "../api/session";
import { dateTime } from "../lib/dates";
import { count, duration, seconds, UNKNOWN } from "../lib/format";
import { useLoad } from "../lib/hooks";
import { hrefOf } from "../lib/route";
import { visibleName } from "../lib/text";
import { Badge, Empty, Loading, Notice, Problem, type Tone } from "../ui/feedback";
import { Card, type Column, Table, Tile, Tiles } from "../ui/layout";
import { agentName, agentNames, type Catalog, queueName } from "../ui/names";
import { Export } from "./export";
import { t } from "./messages";
import { type Query, readReport } from "./requests";
import { linked, usePage } from "./table";
import { numberIn, type Row, textIn } from "./timeline";

type Order = Schemas["Order"];

const TICKETS_MAX = 1_000;
const STAGE_TONES: Record<Order["stage"], Tone> = { late: "bad", warned: "warn", reopened: "warn", on_time: "good", asked: "plain" };

interface ListProps {
  filter: Query;
  catalog?: Catalog;
  turn: number;
}

const readable = (...path: string[]): string | undefined => (may("read_transcripts") ? hrefOf(path) : undefined);

/** The open tickets, and those of them that the filter keeps. */
function useTickets(filter: Query, turn: number): { data?: Schemas["Orders"]; error?: unknown; tickets: Order[] } {
  const { data, error } = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/orders", { params: { path: inTenant(), query: { limit: TICKETS_MAX, names: true } } })), [turn]);
  const tickets = data?.orders.filter(({ queue, seat }) => (!filter.queue || queue === filter.queue) && (!filter.agent || seat === filter.agent)) ?? [];
  return { data, error, tickets };
}

export function Overdue({ filter, catalog, turn }: ListProps): VNode {
  const { data, error } = useLoad(() => readReport("overdue", { ...filter, names: "true" }), [JSON.stringify(filter), turn]);
  const tickets = useTickets({ queue: filter.queue, agent: filter.assignee }, turn).tickets;
  const late = tickets.filter(({ stage }) => stage === "late").length;
  const [rows, pager] = usePage(data?.rows ?? []);
  if (!data) return error ? <Problem error={error} /> : <Loading />;
  const total = numberIn(data.total, "contacts") ?? 0;
  const text = (row: Row, name: string): string => textIn(row, name) ?? "";
  const columns: Column<Row>[] = [
    { label: t("customer"), cell: (row) => linked(visibleName(row.customer_name) || t("contact-numbered", { id: text(row, "contact") }), readable("live", text(row, "conversation"))) },
    { label: t("queue"), cell: (row) => <bdi>{queueName(catalog, text(row, "queue"))}</bdi> },
    { label: t("channel"), cell: (row) => <bdi>{visibleName(row.channel) || UNKNOWN}</bdi> },
    { label: t("agent"), cell: (row) => <bdi>{row.assignee ? agentName(text(row, "assignee_name"), text(row, "assignee")) : t("unassigned")}</bdi> },
    { label: t("state"), cell: (row) => <Badge>{t(`overdue-${text(row, "state")}`)}</Badge> },
    { label: t("awaits"), cell: (row) => t(row.ticket_due ? "awaits-ticket" : `awaits-${text(row, "awaits")}`) },
    { label: t("since"), cell: (row) => (row.unanswered_since ? <time>{dateTime(Date.parse(text(row, "unanswered_since")))}</time> : UNKNOWN) },
    { label: t("waited-open"), number: true, cell: (row) => <b>{seconds(numberIn(row, "unanswered_open_s"))}</b> },
  ];
  return (
    <>
      {!data.current && <Notice>{t("history-behind")}</Notice>}
      {late > 0 && <Notice><a href={hrefOf(["reports", "tickets"])}>{t("late-tickets", { count: late })}</a></Notice>}
      {total === 0 ? <Card><Empty icon={CircleCheck} title={t("no-overdue")}>{t("overdue-note")}</Empty></Card> : (
        <Card title={t("overdue-count", { count: total })} lead={t("overdue-note")} actions={<Export route="overdue" query={filter} />}>
          <Table id="overdue" caption={t("by-overdue")} columns={columns} rows={rows} />
          {pager}
          {total > data.rows.length && <p class="hint">{t("list-cut", { shown: data.rows.length, total })}</p>}
        </Card>
      )}
    </>
  );
}

export function Tickets({ filter, catalog, turn }: ListProps): VNode {
  const { data, error, tickets } = useTickets(filter, turn);
  const [rows, pager] = usePage(tickets);
  const seats = rows.map(({ seat }) => seat);
  const names = useLoad(() => agentNames(seats), [seats.join()]).data;
  if (!data) return error ? <Problem error={error} /> : <Loading />;
  if (data.total === 0) return <Card><Empty icon={Ticket} title={t("no-tickets")}>{t("no-tickets-lead")}</Empty></Card>;
  const isWhole = data.total <= data.orders.length;
  function remaining({ due_ms, stage }: Order): string {
    const left = due_ms - now();
    return stage === "asked" ? UNKNOWN : t(left < 0 ? "time-over" : "time-left", { time: duration(Math.abs(left)) });
  }
  const customer = ({ from, customer_name }: Order): VNode => linked(visibleName(customer_name) || t("ticket-origin"), hrefOf(["conversations"], { conversation: from }));
  const columns: Column<Order>[] = [
    { label: t("ticket"), cell: ({ contact }) => linked(t("ticket-numbered", { id: contact }), readable("conversations", contact)) },
    ...(may("read_transcripts") ? [{ label: t("customer"), cell: customer }] : []),
    { label: t("kind"), cell: ({ kind }) => <bdi>{visibleName(kind) || UNKNOWN}</bdi> },
    { label: t("state"), cell: ({ stage }) => <Badge tone={STAGE_TONES[stage]}>{t(`ticket-${stage}`)}</Badge> },
    { label: t("queue"), cell: ({ queue }) => <bdi>{queueName(catalog, queue)}</bdi> },
    { label: t("agent"), cell: ({ seat }) => <bdi>{seat ? agentName(names?.[seat], seat) : t("unassigned")}</bdi> },
    { label: t("due"), cell: ({ due_ms }) => <time>{dateTime(due_ms)}</time> },
    { label: t("time"), number: true, cell: remaining },
  ];
  return (
    <>
      {isWhole ? (
        <Tiles>
          {Object.entries(STAGE_TONES).map(([stage, tone]) => {
            const many = tickets.filter((one) => one.stage === stage).length;
            return <Tile name={stage} label={t(`ticket-${stage}`)} value={count(many)} tone={many ? tone : undefined} />;
          })}
        </Tiles>
      ) : <Notice>{t("list-cut", { shown: data.orders.length, total: data.total })}</Notice>}
      <Card title={t("by-tickets")} lead={t("tickets-note")}><Table id="tickets" caption={t("by-tickets")} columns={columns} rows={rows} />{pager}</Card>
    </>
  );
}
