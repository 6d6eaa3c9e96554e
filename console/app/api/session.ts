// Who is signed in. A person may have two grants at once: one to supervise or administer, and one to take conversations.

import { signal } from "@preact/signals";
import { client, followRegion, type Problem, type Schemas } from "./client";
import { inherit, installationKey, savedSignIn } from "./saved";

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

/** The tenant that the person has chosen since this page loaded. */
export const pickedTenant = signal<number | null>(null);
/** Tenants that were refused because they are in another region. */
export const tenantsAbroad = signal<number[]>([]);
/** The key of `tabStore` that says that the page was sent here from another region. */
export const FROM_ABROAD = "from-abroad";

/**
 * Goes to the region of the tenant on screen, if the person has just chosen it or has no tenant here. A tenant that was only
 * remembered gives way to another, so that this address stays usable while that region is down.
 */
export function followTenant(problem: Problem | undefined, id: number | null = null): boolean {
  if (id !== tenant.peek() || problem?.status !== 421) return false;
  const isHere = (other: number): boolean => other !== id && !tenantsAbroad.peek().includes(other);
  if (id !== null && id !== pickedTenant.peek() && staffGrant.peek()?.me.tenants.some(isHere)) {
    tenantsAbroad.value = [...tenantsAbroad.peek(), id];
    return false;
  }
  // Whoever came by a link has no password to sign in with again.
  const saved = savedSignIn();
  return followRegion(problem, id, saved?.isLink ? (saved.staff ?? saved.desk) : undefined);
}

export const staff = client(
  () => staffGrant.peek()?.token,
  (token) => (refusedToken.value = token),
  (problem, url) => followTenant(problem, Number(/\/v1\/tenants\/(\d+)\//.exec(url)?.[1])),
);
export const desk = client(
  () => deskGrant.peek()?.token,
  (token) => (refusedToken.value = token),
  (problem) => followTenant(problem, deskGrant.peek()?.me.tenant),
);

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

/** What the inbox tells the shell. */
export interface DeskStatus {
  link?: string;
  presence?: string;
  /** The agent's name. */
  name?: string;
  chats?: number;
  /** Offers and unread conversations. */
  waiting?: number;
  /** Whether signing out would give conversations back or lose drafts. */
  hasOpenWork?: boolean;
}

export const deskStatus = signal<DeskStatus>({});

/** Set it to sign out. The shell asks first if the agent has open work. */
export const wantsSignOut = signal(false);

/** The page on which to choose another team or role; null if there is nothing to choose. */
export const switchAddress = signal<string | null>(null);

/** The key of `browserStore` under which something is kept for the signed-in agent alone. */
export const ownKey = (name: string): string => inherit(`desk.${name}`, installationKey(`desk.${name}.${deskGrant.peek()?.me.person ?? ""}`));

/** The most past contacts that a desk gets at once. */
export const DESK_CONTACTS_PAGE = 20;
