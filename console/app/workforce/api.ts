// The workforce operations, on a node or in `tidegate planner`, and who may use which.

import { anonymous, client } from "../api/client";
import { operations } from "../api/operations";
import { refusedToken, staff, staffGrant, tenant } from "../api/session";
import { agent, hasInbox, inboxElsewhere } from "../shell/access";

export type { Schemas } from "../api/client";
export type { Query } from "../api/operations";
export type Who = "planner" | "supervisor" | "agent";

/** The page is that of `tidegate planner`, which has one tenant and no accounts. */
export const isLocal = document.getElementById("page")?.dataset.page === "planner";

const ROLES = { planner: ["planner", "admin"], supervisor: ["planner", "admin", "supervisor", "operator"] };

export function can(who: Who): boolean {
  if (who === "agent") return !isLocal && hasInbox.value && inboxElsewhere.value === undefined;
  return isLocal || ROLES[who].includes(staffGrant.value?.me.role ?? "");
}

/** Encodes the values of a path: path`forecasts/${id}`. */
export const path = (texts: TemplateStringsArray, ...values: (string | number)[]): string => String.raw(texts, ...values.map(encodeURIComponent));

export const api = operations("workforce/", () => (isLocal ? [anonymous, 1] : [staff, tenant.peek()]));

const asAgent = client(() => agent.peek()?.token, (token) => (refusedToken.value = token));

/** For the signed-in agent's own shifts and requests. */
export const mine = operations("workforce/", () => (agent.peek() ? [asAgent, agent.peek()?.me.tenant] : [staff, tenant.peek()]));
