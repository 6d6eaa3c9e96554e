// Requests for the operations that answer in the reader's language, and that take and give files.

import { download } from "../lib/download";
import { locale } from "../lib/language";
import { type Api, ok } from "./client";

export type Query = Record<string, string | number | boolean | null | undefined>;

/** The client's own method, without the types of its paths. */
type Send = <T>(method: string, url: string, options: object) => Parameters<typeof ok<T>>[0];

/** Paths begin with `prefix`, below the tenant that `caller` names. */
export function operations(prefix: string, caller: () => [Api, number | null | undefined]) {
  function send<T>(method: string, below: string, query: Query = {}, options: object = {}, headers: object = {}): Promise<T> {
    const [through, id] = caller();
    const all = { ...options, params: { query }, headers: { "Accept-Language": locale(), ...headers } };
    return ok((through.request as unknown as Send)<T>(method, `/v1/tenants/${id}/${prefix}${below}`, all));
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
