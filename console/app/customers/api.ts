// Requests to the customer directory.

import { ApiError, ok } from "../api/client";
import { inTenant, staff } from "../api/session";
import type { PageOf } from "../ui/paged";
import { type Customer, lookUpOf, withLastingId } from "./record";

export const at = (customer: string) => ({ params: { path: inTenant({ customer }) } });

export const isNotFound = (error: unknown): boolean => error instanceof ApiError && error.problem.status === 404;

/** A record that was saved only for a merge ends with it. Its address or number, if it has one, still finds the customer. */
export async function idAfterUnmerge(customer: Customer): Promise<string | undefined> {
  const isGone = await ok(staff.GET("/v1/tenants/{tenant}/customers/{customer}", at(customer.id))).then(() => false, isNotFound);
  if (!isGone) return customer.id;
  const { id } = withLastingId({ ...customer, state: "unsaved" });
  return id === customer.id ? undefined : id;
}

const PAGE = 50;

/** The customers that match, after the one who has exactly this address or number. */
export async function findCustomers(text: string, blocked: boolean, after?: string): Promise<PageOf<Customer>> {
  const list = (query: object) => ok(staff.GET("/v1/tenants/{tenant}/customers", { params: { path: inTenant(), query } }));
  const lookUp = after ? undefined : lookUpOf(text);
  const [page, exact] = await Promise.all([
    list({ q: text || undefined, blocked: blocked || undefined, scope: "all", cursor: after, limit: PAGE }),
    lookUp && list(lookUp).catch((error) => {
      // A number that is still being typed is not valid yet.
      if (!(error instanceof ApiError && [400, 404, 422].includes(error.problem.status ?? 0))) throw error;
    }),
  ]);
  const others = (exact?.customers ?? []).filter((one) => (one.blocked || !blocked) && !page.customers.some(({ id }) => id === one.id));
  return { rows: [...others, ...page.customers].map(withLastingId), next: page.next_cursor };
}
