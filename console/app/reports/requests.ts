// Reads and exports the reports.

import { ok, type Schemas } from "../api/client";
import { inTenant, now, staff } from "../api/session";
import { download } from "../lib/download";
import { zone } from "../lib/format";
import { presetPeriod } from "./period";
import { type Figures, withPeople } from "./people";
import { type Interval, nextStart, type Report, type Timeline, timelineOf } from "./timeline";

export type Route = "queues" | "agents" | "channels" | "responses" | "stays" | "tags" | "overdue" | "contacts";
export type Format = "csv" | "xlsx";
export type Query = Partial<Record<"from" | "to" | "queue" | "channel" | "agent" | "assignee" | "interval" | "names" | "opening_hours", string>>;

const FIVE_MINUTES_MS = 300_000;
const HOUR_MS = 3_600_000;
export const FIGURES_POLL_MS = 15_000;

// The routes take the same parameters, so one of them stands for all.
const pathOf = (route: Route) => `/v1/tenants/{tenant}/reports/${route}` as "/v1/tenants/{tenant}/reports/queues";

function request(route: Route, query: Query & { format?: Format }) {
  const given = Object.fromEntries(Object.entries(query).filter(([, value]) => value));
  return [pathOf(route), { params: { path: inTenant(), query: { ...given, zone } } }] as const;
}

export async function readReport(route: Route, query: Query): Promise<Report> {
  const read = async (one: Route): Promise<Report> => (await ok(staff.GET(...request(one, query)))) as Report;
  const [report, entries] = await Promise.all([read(route), route === "queues" || route === "channels" ? read("stays") : undefined]);
  return withPeople(report, entries ?? report, route !== "channels");
}

/** What Live and the wallboard take from the history. */
export async function readFigures(api: typeof staff, tenant: string, nowMs: number): Promise<Figures> {
  const read = async (route: Route, query: { from: string; to: string }): Promise<Report> =>
    (await ok(api.GET(pathOf(route), { params: { path: { tenant }, query: { ...query, zone } } }))) as Report;
  const range = { from: new Date(Math.max(0, nowMs - HOUR_MS)).toISOString(), to: new Date(nowMs + FIVE_MINUTES_MS).toISOString() };
  const [hour, today] = await Promise.all([read("stays", range), read("queues", presetPeriod("today", nowMs))]);
  return { hour, today };
}

export async function readTimeline(route: Route, query: Query, interval: Interval): Promise<Timeline> {
  return timelineOf(await readReport(route, { ...query, interval }), interval, now());
}

/** All queues over the last hour, in steps of five minutes up to the one that is running. */
export function readLastHour(): Promise<Timeline> {
  const end = nextStart(Math.floor(now()), "5m");
  return readTimeline("queues", { from: new Date(Math.max(0, end - 13 * FIVE_MINUTES_MS)).toISOString(), to: new Date(end).toISOString() }, "5m");
}

/** The last hour, minute by minute. */
export const readRecent = (): Promise<Schemas["RecentLevels"]> => ok(staff.GET("/v1/tenants/{tenant}/reports/recent", { params: { path: inTenant() } }));

export async function saveReport(route: Route, query: Query, format: Format): Promise<void> {
  const [path, options] = request(route, { ...query, format });
  download(await ok(staff.GET(path, { ...options, parseAs: "blob" })), `${[route, query.from].filter(Boolean).join("-")}.${format}`);
}
