// The labels of wrap-up codes.

import { ok } from "../api/client";
import { inTenant, staff } from "../api/session";

/** The tenant's dispositions, and those that queues have for themselves. */
export async function readDispositions(): Promise<{ code?: string; en: string; zh?: string }[]> {
  const params = { path: inTenant() };
  const [shared, queues] = await Promise.all([
    ok(staff.GET("/v1/tenants/{tenant}/policy/dispositions", { params })),
    ok(staff.GET("/v1/tenants/{tenant}/policy/desk-queues", { params })),
  ]);
  return [...shared.items, ...queues.items.flatMap((queue) => queue.wrap_up ?? [])];
}
