// How many writes wait for a supervisor, which the navigation shows in every section.

import { computed, effect, signal } from "@preact/signals";
import { ok, type Schemas } from "../api/client";
import { inTenant, may, staff, tenant } from "../api/session";

const POLL_MS = 10_000;
const UNUSED_POLL_MS = 60_000;

export const approvalsWaiting = signal(0);
/** Whether the tenant has a tool that writes, or has ever used one. */
export const hasApprovals = signal(false);

const watched = computed(() => (may("act_at_any_seat") ? tenant.value : null));

/** Also renews the count. This list's cursor is the number of rows before the page. */
export async function listCalls(view: "all" | "waiting", offset: number, limit: number): Promise<Schemas["ToolCallList"]> {
  const asked = watched.peek();
  const list = await ok(staff.GET("/v1/tenants/{tenant}/tool-calls", { params: { path: inTenant(), query: { view, cursor: String(offset), limit } } }));
  if (asked === watched.peek()) [approvalsWaiting.value, hasApprovals.value] = [list.waiting, list.in_use];
  return list;
}

/** After a failure the last count stays. */
export async function countApprovals(): Promise<void> {
  await listCalls("waiting", 0, 1).catch(() => {});
}

/** It goes on in a hidden tab, whose title shows the count. */
export function followApprovals(): void {
  effect(() => {
    let [timer, hasEnded] = [0, false];
    async function poll(): Promise<void> {
      await countApprovals();
      if (!hasEnded) timer = setTimeout(poll, hasApprovals.peek() ? POLL_MS : UNUSED_POLL_MS);
    }
    [approvalsWaiting.value, hasApprovals.value] = [0, false];
    if (watched.value !== null) timer = setTimeout(poll);
    return () => {
      hasEnded = true;
      clearTimeout(timer);
    };
  });
}
