// The search's filters as the address holds them, and the requests for past contacts.

import { ok, type Schemas } from "../api/client";
import type { paths } from "../api/schema";
import { inTenant, staff } from "../api/session";
import { zone } from "../lib/format";

export type Contact = Schemas["PastContact"];
type Query = paths["/v1/tenants/{tenant}/history"]["get"]["parameters"]["query"];

/** The address and the API use the same names. */
export const FILTERS = ["q", "from", "to", "queue", "channel", "agent", "agent_at", "outcome", "direction", "customer", "reference", "conversation", "tag", "no_queue", "counted"] as const;
export type FilterName = (typeof FILTERS)[number];
export type Filter = Record<FilterName, string>;

export const OUTCOMES = [
  "served", "abandoned_waiting", "abandoned_with_bot", "customer_left", "timed_out", "callback_declined", "callback_not_reached",
  "refused", "failed", "cancelled", "missed", "not_connected", "abandoned_in_menu",
];
export const DIRECTIONS = ["inbound", "outbound", "internal"];

const ROWS = 20;
/** A page may come back short; this bounds the requests that fill one. */
const REQUESTS_MAX = 5;

export function filterIn(query: URLSearchParams): Filter {
  const filter = Object.fromEntries(FILTERS.map((name) => [name, query.get(name)?.trim() ?? ""])) as Filter;
  return filter.agent ? filter : { ...filter, agent_at: "" };
}

/** `agent_at` says who had a seat at some time, so it does not carry over to another seat. */
export const changed = (filter: Filter, change: Partial<Filter>): Filter =>
  ({ ...filter, ...change, no_queue: change.queue ? "" : (change.no_queue ?? filter.no_queue), agent_at: (change.agent ?? filter.agent) === filter.agent ? filter.agent_at : "" });

export async function search(filter: Filter, after?: string): Promise<Schemas["HistoryPage"]> {
  const given = Object.fromEntries(Object.entries(filter).filter(([, value]) => value));
  let found: Schemas["HistoryPage"] = { contacts: [], next: after, current: true };
  for (let asked = 0; asked < REQUESTS_MAX && found.contacts.length < ROWS; asked++) {
    const query = { ...given, zone, summaries: true, after: found.next ?? undefined, max: ROWS - found.contacts.length } as Query;
    const page = await ok(staff.GET("/v1/tenants/{tenant}/history", { params: { path: inTenant(), query } }));
    found = { ...page, contacts: [...found.contacts, ...page.contacts] };
    if (!found.next) break;
  }
  return found;
}

export const readContact = (contact: string): Promise<Contact> =>
  ok(staff.GET("/v1/tenants/{tenant}/history/{contact}", { params: { path: inTenant({ contact }) } }));
