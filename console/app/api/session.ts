// Who is signed in. A person may have two grants at once: one to supervise or administer, and one to take conversations.

import { signal } from "@preact/signals";
import { client, type Schemas } from "./client";

export interface Grant {
  token: string;
  me: Schemas["Me"];
}

/** Any role but `agent`. */
export const staffGrant = signal<Grant | null>(null);
/** An agent's desk. */
export const deskGrant = signal<Grant | null>(null);
/** The tenant on screen. */
export const tenant = signal<number | null>(null);

/** What must be done at sign-out while the tokens are still valid. */
export const beforeSignOut = new Set<() => Promise<unknown>>();

/** Tell this when the node refuses a token. */
export const refusedToken = signal<string | null>(null);

export const staff = client(() => staffGrant.peek()?.token, (token) => (refusedToken.value = token));
export const desk = client(() => deskGrant.peek()?.token, (token) => (refusedToken.value = token));

export const may = (permission: string): boolean => staffGrant.value?.me.permissions.includes(permission) ?? false;

/** Path parameters below the tenant on screen: `{ params: { path: inTenant({ name }) } }`. */
export const inTenant = <More extends object = object>(more?: More): More & { tenant: string } =>
  ({ ...(more as More), tenant: String(tenant.peek()) });

let clockOffsetMs = Date.now() - performance.now();

export function setClock(nodeMs: number): void {
  clockOffsetMs = nodeMs - performance.now();
}

/** The node's time in milliseconds, whatever this computer's clock says. */
export const now = (): number => clockOffsetMs + performance.now();
