// The sign-in page's decisions: which fields a step has, what is wrong with them, what there is to choose, and where to go.

import type { Problem, Schemas } from "../api/client";

export type Mode = "password" | "change" | "invitation" | "first" | "enrol" | "code" | "choose" | "forgot" | "reset";
export type FieldName = "login" | "password" | "new" | "repeat" | "code" | "email";
export type Values = Partial<Record<FieldName, string>>;
type Membership = Schemas["Membership"];

/** A message, and the field to correct. */
export interface Failure {
  id: string;
  args?: Record<string, number>;
  field?: FieldName;
}

/** A role to work in, together with the person's inbox if they have one in that team. */
export interface Choice {
  main: Membership;
  inbox?: Membership;
}

const PASSWORD_BYTES_MIN = 10;
const PASSWORD_BYTES_MAX = 128;
const LOGIN = /^[a-z0-9._@+-]{1,58}$/i;

export const FIELDS: Record<Mode, FieldName[]> = {
  password: ["login", "password"],
  change: ["login", "password", "new", "repeat"],
  invitation: ["new", "repeat"],
  first: ["login", "new", "repeat"],
  forgot: ["login"],
  reset: ["new", "repeat"],
  enrol: ["login", "password"],
  code: ["code"],
  choose: [],
};

export const isAddress = (text: string): boolean => /^[^\s@]+@[^\s@]+$/.test(text);

/** What can be told without asking the node. */
export function check(mode: Mode, values: Values): Failure | undefined {
  const empty = FIELDS[mode].find((field) => !values[field]);
  if (empty) return { id: "error-empty", field: empty };
  if (mode === "first" && !LOGIN.test(values.login ?? "")) return { id: "error-login", field: "login" };
  if (values.email && !isAddress(values.email)) return { id: "error-email", field: "email" };
  if (!FIELDS[mode].includes("new")) return undefined;
  const bytes = new TextEncoder().encode(values.new).length;
  if (bytes < PASSWORD_BYTES_MIN) return { id: "error-short", field: "new" };
  if (bytes > PASSWORD_BYTES_MAX) return { id: "error-long", field: "new" };
  return values.new === values.repeat ? undefined : { id: "error-differs", field: "repeat" };
}

export function explain({ type, status, field, retry_after_ms }: Problem, isInvitation: boolean): Failure {
  if (!status) return { id: "error-network" };
  if (type?.endsWith("weak-password")) return { id: "error-weak", field: "new" };
  if (type?.endsWith("code-required")) return { id: "error-code", field: "code" };
  const seconds = Math.max(1, Math.ceil(Number(retry_after_ms ?? 60_000) / 1_000));
  if (status === 429) return seconds > 90 ? { id: "error-rate-minutes", args: { minutes: Math.ceil(seconds / 60) } } : { id: "error-rate", args: { seconds } };
  if (field === "/email") return { id: "error-email", field: "email" };
  if (status >= 500) return { id: "error-server" };
  if (status === 403) return { id: "error-forbidden" };
  if (!isInvitation) return { id: "error-refused", field: "password" };
  if (status === 409) return { id: "error-taken", field: "login" };
  return field === "/login" ? { id: "error-login", field: "login" } : { id: "error-invitation" };
}

/** An invitation ends with its login, in hexadecimal. */
export const loginIn = (invitation: string): string => invitation.slice(64).replace(/../g, (byte) => String.fromCharCode(parseInt(byte, 16)));

/** An agent's role is no choice of its own where another role includes it. A role in all teams includes the person's only inbox. */
export function choicesOf(memberships: Membership[]): Choice[] {
  const inboxes = memberships.filter((one) => one.role === "agent");
  const inboxOf = ({ tenant }: Membership): Membership | undefined =>
    inboxes.find((one) => (tenant ? one.tenant === tenant : inboxes.length === 1));
  const included = new Set(memberships.filter((one) => one.role !== "agent").map(inboxOf));
  return memberships.filter((one) => !included.has(one)).map((main) => ({ main, inbox: inboxOf(main) }));
}

/** The page and fragment to open after signing in: the one that was asked for, if it is ours and the person can use it. */
export function destination(asked: string | null, has: { staff?: string; desk?: string }, isFirst = false): [page: string, fragment: string] {
  const [, page, fragment = ""] = /^(desk|console|wall)\/(#\/.*)?$/.exec(asked ?? "") ?? [];
  const isInbox = /^#\/inbox\b/.test(fragment);
  if (!has.staff) return ["desk", isInbox ? fragment : ""];
  if (page === "wall") return [page, ""];
  if (isFirst) return ["console", "#/settings/start"];
  // Staff may have a seat of their own, without a desk token.
  return [page === "desk" ? page : "console", fragment];
}
