// Open contacts: their stage and agent, and the requests that list them.

import { ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { freshId } from "../lib/text";
import type { Tone } from "../ui/feedback";

export type Contact = Schemas["Contact"];

export interface ContactPage {
  contacts: Contact[];
  next?: string | null;
}

export const ROWS = 20;
/** A filtered page may come back short; this bounds the requests that fill one. */
const REQUESTS_MAX = 8;

/** The stages in which an assignee keeps a contact without serving it. */
const KEPT = ["reserved", "pending", "snoozed"] as const;
export const STAGES = ["in_service", "waiting", "offered", ...KEPT, "bot", "callback", "scheduled", "manual", "unanswerable"] as const;
export type Stage = (typeof STAGES)[number];

export const isKept = (stage?: string): stage is (typeof KEPT)[number] => KEPT.some((one) => one === stage);
export const stageOf = ({ state, assignment }: Contact): Stage => (isKept(assignment?.status) ? assignment.status : state);

/** Who serves or keeps a contact. */
export const agentOf = (contact?: Contact | null): string | undefined =>
  (contact && isKept(stageOf(contact)) ? contact.assignment?.assignee : contact?.seat) ?? undefined;

const TONES: Partial<Record<Stage, Tone>> = { in_service: "accent", waiting: "warn", offered: "warn", reserved: "warn", unanswerable: "bad" };
export const toneOf = (stage: Stage): Tone => TONES[stage] ?? "plain";

/** The API counts kept contacts as in service or waiting; their `status` tells them apart. */
export function stageFilter(stage?: Stage) {
  if (isKept(stage)) return { status: stage };
  return { state: stage, status: stage === "in_service" ? ("active" as const) : stage === "waiting" ? stage : undefined };
}

export interface ContactFilter {
  stage?: Stage;
  queue?: string;
  agent?: string;
  after?: string;
}

export async function pageOfContacts({ stage, queue, agent, after }: ContactFilter, withNames: boolean): Promise<ContactPage> {
  const contacts: Contact[] = [];
  let next = after;
  for (let asked = 0; asked < REQUESTS_MAX && contacts.length < ROWS; asked++) {
    const query = { ...stageFilter(stage), queue, agent, cursor: next, summaries_since: withNames ? 0 : undefined, limit: ROWS - contacts.length };
    const page = await ok(staff.GET("/v1/tenants/{tenant}/contacts", { params: { path: inTenant(), query } }));
    contacts.push(...page.contacts);
    next = page.next_cursor ?? undefined;
    if (!next) break;
  }
  return { contacts, next };
}

/** It arrives even if it is sent as the page closes. */
export const commandSeat = (seat: string, body: Schemas["SeatCommand"], path = inTenant({ seat })): Promise<unknown> =>
  ok(staff.POST("/v1/tenants/{tenant}/seats/{seat}/commands", { params: { path, header: { "Idempotency-Key": freshId() } }, body, keepalive: true }));
