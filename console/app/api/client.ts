// The HTTP API, typed from `openapi.json`.

import createClient, { type Client } from "openapi-fetch";
import { freshId } from "../lib/text";
import { pageIn, regionOf } from "./region";
import type { components, paths } from "./schema";

export type Schemas = components["schemas"];
export type Api = Client<paths>;

/** Problem details, or `{ type: "unreachable" }` without a connection. */
export interface Problem {
  type?: string;
  title?: string;
  detail?: string;
  status?: number;
  field?: string;
  [member: string]: unknown;
}

export class ApiError extends Error {
  constructor(readonly problem: Problem) {
    super(problem.detail ?? problem.title ?? problem.type);
  }

  /** The last part of the problem's type, such as `not-found`. */
  get slug(): string | undefined {
    return this.problem.type?.split("/").pop();
  }
}

/** The node's address, with a proxy's prefix, ending in a slash. */
export const base = new URL(["start", "planner"].includes(document.getElementById("page")?.dataset.page ?? "") ? "./" : "../", location.href).href;

/** Where the links in e-mails lead unless the node knows its own address. The node accepts only plain ones. */
export const linkBase = /^https?:[\w.~:/[\]-]{3,200}$/.test(base) ? base : undefined;

/** Opens this page in the region that a problem names, and says whether it does. */
export function followRegion(problem?: Problem, tenant?: number | null, token?: string): boolean {
  const region = regionOf(problem, base);
  if (region) location.replace(pageIn(region, base, location.href, tenant, token));
  return !!region;
}

/**
 * A client that sends the current `token`, and tells `refused` which token the node no longer accepts. `misdirected` hears of a
 * request whose tenant is in another region.
 */
export function client(token: () => string | null | undefined, refused?: (token: string) => void, misdirected?: (problem: Problem, url: string) => void): Api {
  async function send(request: Request): Promise<Response> {
    const bearer = token();
    if (bearer) request.headers.set("Authorization", `Bearer ${bearer}`);
    if (request.method !== "GET" && !request.headers.has("Idempotency-Key")) request.headers.set("Idempotency-Key", freshId());
    const response = await fetch(request).catch(() => {
      throw new ApiError({ type: "unreachable" });
    });
    if (response.status === 401 && bearer) refused?.(bearer);
    if (response.status === 421) misdirected?.(await response.clone().json().catch(() => ({})), request.url);
    return response;
  }
  return createClient<paths>({ baseUrl: base, cache: "no-store", fetch: send });
}

export const anonymous = client(() => null);

/** The body of a successful response. Otherwise it rejects with an `ApiError`. */
export async function ok<T>(pending: Promise<{ data?: T; error?: unknown; response: Response }>): Promise<T> {
  const { data, error, response } = await pending;
  if (response.ok) return data as T;
  throw new ApiError({ status: response.status, ...(typeof error === "object" ? error : {}) });
}

/** The header that lets a write succeed only on what was read, or without an `etag` only where there is nothing yet. */
export const unchanged = (etag?: string | null): Record<string, string> => (etag ? { "If-Match": etag } : { "If-None-Match": "*" });
