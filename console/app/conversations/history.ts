// The search's filters as the address holds them, and the requests for past contacts.

import { ok, type Schemas } from "../api/client";
import type { paths } from "../api/schema";
import { inTenant, staff } from "../api/session";
import { zone } from "../lib/format";
import { hasNoWord } from "../lib/text";

export type Contact = Schemas["PastContact"];
type Query = paths["/v1/tenants/{tenant}/history"]["get"]["parameters"]["query"];

/** The address and the API use the same names, except that the API calls the outcome `exit`. */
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

type Page = Schemas["HistoryPage"];

function read({ outcome, ...filter }: Filter, cursor: string | undefined, limit: number): Promise<Page> {
  const query = { ...Object.fromEntries(Object.entries(filter).filter(([, value]) => value)), zone, exit: outcome || undefined, summaries: true, cursor, limit } as Query;
  return ok(staff.GET("/v1/tenants/{tenant}/history", { params: { path: inTenant(), query } }));
}

/** The contact whose number is searched for, as in "2731", "#2731" or "Contact 2731", if the other filters allow it. */
async function numbered(filter: Filter): Promise<Contact[]> {
  const id = /^(?:contact|customer|\u4f1a\u8bdd|\u5ba2\u6237)?\s*#?([1-9]\d{0,8})$/i.exec(filter.q.replace(/[\u2068\u2069]/g, ""))?.[1];
  return id ? (await read({ ...filter, q: "" }, String(Number(id) + 1), 1)).contacts.filter(({ contact }) => contact === id) : [];
}

export async function search(filter: Filter, cursor?: string): Promise<Page> {
  if (hasNoWord(filter.q)) return { contacts: [], next_cursor: null, current: true };
  const [named, found] = await Promise.all([numbered(filter), fill(filter, cursor)]);
  return { ...found, contacts: [...(cursor ? [] : named), ...found.contacts.filter(({ contact }) => contact !== named[0]?.contact)] };
}

async function fill(filter: Filter, cursor?: string): Promise<Page> {
  let found: Page = { contacts: [], next_cursor: cursor, current: true };
  for (let asked = 0; asked < REQUESTS_MAX && found.contacts.length < ROWS; asked++) {
    const page = await read(filter, found.next_cursor ?? undefined, ROWS - found.contacts.length);
    found = { ...page, contacts: [...found.contacts, ...page.contacts] };
    if (!found.next_cursor) break;
  }
  return found;
}

export const readContact = (contact: string): Promise<Contact> =>
  ok(staff.GET("/v1/tenants/{tenant}/history/{contact}", { params: { path: inTenant({ contact }) } }));
