// The workforce operations, on a node or in `tidegate planner`, and who may use which.

import { anonymous, type Api, client, ok } from "../api/client";
import { refusedToken, staff, staffGrant, tenant } from "../api/session";
import { download } from "../lib/download";
import { locale } from "../lib/language";
import { agent, hasInbox, inboxElsewhere } from "../shell/access";

export type { Schemas } from "../api/client";
export type Who = "planner" | "supervisor" | "agent";
export type Query = Record<string, string | number | boolean | null | undefined>;

/** The page is that of `tidegate planner`, which has one tenant and no accounts. */
export const isLocal = document.getElementById("page")?.dataset.page === "planner";

const ROLES = { planner: ["planner", "admin"], supervisor: ["planner", "admin", "supervisor", "operator"] };

export function can(who: Who): boolean {
  if (who === "agent") return !isLocal && hasInbox.value && inboxElsewhere.value === undefined;
  return isLocal || ROLES[who].includes(staffGrant.value?.me.role ?? "");
}

/** Encodes the values of a path: path`forecasts/${id}`. */
export const path = (texts: TemplateStringsArray, ...values: (string | number)[]): string => String.raw(texts, ...values.map(encodeURIComponent));

/** The client's own method, without the types of its paths. */
type Send = <T>(method: string, url: string, options: object) => Parameters<typeof ok<T>>[0];

function operations(caller: () => [Api, number | null | undefined]) {
  function send<T>(method: string, below: string, query: Query = {}, options: object = {}, headers: object = {}): Promise<T> {
    const [through, id] = caller();
    const all = { ...options, params: { query }, headers: { "Accept-Language": locale(), ...headers } };
    return ok((through.request as unknown as Send)<T>(method, `/v1/tenants/${id}/workforce/${below}`, all));
  }
  return {
    get: <T>(below: string, query?: Query) => send<T>("GET", below, query),
    post: <T>(below: string, body?: unknown, query?: Query) => send<T>("POST", below, query, { body }),
    put: <T>(below: string, body: unknown, query?: Query) => send<T>("PUT", below, query, { body }),
    delete: <T = void>(below: string, query?: Query) => send<T>("DELETE", below, query),
    upload: <T>(below: string, body: Blob, query?: Query) =>
      send<T>("POST", below, query, { body, bodySerializer: () => body }, { "Content-Type": "application/octet-stream" }),
    download: async (below: string, name: string, query?: Query) => download(await send<Blob>("GET", below, query, { parseAs: "blob" }), name),
  };
}

export const api = operations(() => (isLocal ? [anonymous, 1] : [staff, tenant.peek()]));

const asAgent = client(() => agent.peek()?.token, (token) => (refusedToken.value = token));

/** For the signed-in agent's own shifts and requests. */
export const mine = operations(() => (agent.peek() ? [asAgent, agent.peek()?.me.tenant] : [staff, tenant.peek()]));
