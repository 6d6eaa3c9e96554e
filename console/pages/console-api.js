// The console's requests to the public API, and who is signed in.

import { keepSession } from "./session.js";
import { freshId } from "./text.js";

/**
 * @typedef {{name: string, login: string|null, role: string, permissions: string[], tenant: number|null, tenants: number[],
 *   seat: string|null, at_ms: number}} Me
 * @typedef {{type?: string, title?: string, detail?: string, status?: number, [member: string]: any}} ProblemBody
 * @typedef {Error & {problem: ProblemBody}} ApiError
 */

const TOKEN = "tidegate.console.token";
const TENANT = "tidegate.console.tenant";
const RECHECK_MS = 4_000;

/** The node's address, with a proxy's prefix, ending in a slash. */
export const base = new URL("../", location.href).href;

/** @type {{me: Me, tenant: number|null}} */
export const session = {
  me: { name: "", login: null, role: "", permissions: [], tenant: null, tenants: [], seat: null, at_ms: 0 },
  tenant: null,
};
let token = "";
let signedInAt = 0;

/** @param {string} permission */
export const may = (permission) => session.me.permissions.includes(permission);

/** The node's time in milliseconds, as of sign-in plus the time since. */
export const now = () => session.me.at_ms + performance.now() - signedInAt;

/**
 * Reads this tab's storage, after writing `value` if given. Without storage the page works until it is reloaded.
 * @param {string} key
 * @param {string|null} [value]
 */
function kept(key, value) {
  try {
    if (value === null) sessionStorage.removeItem(key);
    else if (value !== undefined) sessionStorage.setItem(key, value);
    return sessionStorage.getItem(key);
  } catch {
    return value ?? null;
  }
}

function toSignIn() {
  kept(TOKEN, null);
  location.replace(`${base}sign-in/${location.search}`);
}

/** @param {ProblemBody} problem */
const failure = (problem) => Object.assign(new Error(problem.detail ?? problem.title ?? problem.type), { problem });

/**
 * As `api`, but resolves to the response: for files.
 * @param {string} method
 * @param {string} path
 * @param {object|string} [body]
 * @param {Record<string, string>} [headers]
 */
export async function request(method, path, body, headers) {
  const sent = new Headers({ Authorization: `Bearer ${token}` });
  if (method !== "GET") sent.set("Idempotency-Key", freshId());
  if (body !== undefined) sent.set("Content-Type", typeof body === "string" ? "application/toml" : "application/json");
  for (const [name, value] of Object.entries(headers ?? {})) sent.set(name, value);
  const address = base + path.replace(/^~/, `v1/tenants/${session.tenant}`);
  const text = typeof body === "object" ? JSON.stringify(body) : body;
  // A short command that is sent as the page closes must still arrive.
  const keepalive = text !== undefined && text.length < 256;
  const response = await fetch(address, { method, headers: sent, body: text, keepalive, cache: "no-store" }).catch(() => {
    throw failure({ type: "unreachable" });
  });
  if (response.ok) return response;
  if (response.status === 401) toSignIn();
  throw failure({ status: response.status, ...(await response.json().catch(() => ({}))) });
}

/**
 * Calls the API. Rejects with an `ApiError`.
 * @param {string} method
 * @param {string} path Below the chosen tenant if it starts with `~/`; otherwise like `v1/users`.
 * @param {object|string} [body] An object is sent as JSON, a string as TOML.
 * @param {Record<string, string>} [headers]
 * @returns {Promise<any>} Parsed JSON, or text.
 */
export async function api(method, path, body, headers) {
  const response = await request(method, path, body, headers);
  const text = await response.text();
  return text && /[/+]json\b/.test(response.headers.get("Content-Type") ?? "") ? JSON.parse(text) : text;
}

/**
 * The header that lets a write succeed only on what the page has read, or with no `etag` only where there is nothing yet.
 * @param {string} [etag]
 * @returns {Record<string, string>}
 */
export const unchanged = (etag) => (etag ? { "If-Match": etag } : { "If-None-Match": "*" });

/**
 * A query string without the empty values.
 * @param {Record<string, unknown>} values
 */
export function query(values) {
  const given = Object.entries(values).filter(([, value]) => value !== undefined && value !== null && value !== "");
  return given.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`).join("&");
}

/** Takes the token out of the address and asks who it belongs to. False if there is none. */
export async function signIn() {
  const given = new URLSearchParams(location.hash.slice(1)).get("token");
  if (given !== null) history.replaceState(null, "", location.pathname + location.search);
  token = kept(TOKEN, given ?? undefined) ?? "";
  if (!token) {
    toSignIn();
    return false;
  }
  const me = (session.me = await api("GET", "v1/auth/me"));
  signedInAt = performance.now();
  // What is on screen must go when the grant ends, even if the page asks for nothing.
  setInterval(() => document.hidden || api("GET", "v1/auth/me").catch(() => {}), RECHECK_MS);
  keepSession(token, (next) => (token = kept(TOKEN, next) ?? next));
  session.tenant = session.me.tenants.find((id) => String(id) === kept(TENANT)) ?? me.tenant ?? me.tenants[0] ?? null;
  return true;
}

/** @param {string} id */
export function chooseTenant(id) {
  session.tenant = session.me.tenants.find((one) => String(one) === id) ?? session.tenant;
  kept(TENANT, id);
}

/** @type {Set<() => Promise<unknown>>} What must be done while the token is still valid. */
export const beforeSignOut = new Set();

export async function signOut() {
  await Promise.allSettled([...beforeSignOut].map((finish) => finish()));
  // Signing a desk token out would end the agent's links too.
  if (session.me.role !== "agent") await api("POST", "v1/auth/sign-out", {});
  toSignIn();
}
