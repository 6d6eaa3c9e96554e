// Colleagues' names by seat, now and at earlier times.

import { signal } from "@preact/signals";
import { ok, type Schemas } from "../../api/client";
import { desk } from "../../api/session";
import { visibleName } from "../../lib/text";
import { now } from "./clock";
import { isOwn } from "./store";
import { t } from "./text";

const RETRY_MS = 10_000;
/** The most seats that one request may name. */
const SEATS_MAX = 64;

type Former = Schemas["FormerColleague"];

const names = new Map<string, string>();
/** The agents who were removed from each seat, the earliest first. */
const former = new Map<string, Former[]>();
/** The log time at which each seat's agents were asked for. */
const askedAt = new Map<string, number>();
const wanted: string[] = [];
/** Changes when a name does. */
export const namesVersion = signal(0);

/** Colleagues and queues with their availability. */
export async function directory(query: { q?: string; seats?: string } = {}): Promise<Schemas["DeskDirectory"]> {
  const page = await ok(desk.GET("/v1/desk/directory", { params: { query } }));
  const before = JSON.stringify([...names, ...former]);
  for (const agent of page.agents) names.set(agent.seat, agent.name);
  for (const seat of query.seats?.split(",") ?? []) former.set(seat, page.former.filter((agent) => agent.seat === seat));
  if (JSON.stringify([...names, ...former]) !== before) namesVersion.value += 1;
  return page;
}

function fetchNames(): void {
  while (wanted.length) {
    const seats = wanted.splice(0, SEATS_MAX);
    directory({ seats: seats.join(",") }).catch(() => setTimeout(() => seats.forEach((seat) => askedAt.delete(seat)), RETRY_MS));
  }
}

/** Fetches who has and had a seat, unless that was done after `at`. */
export function lookUp(seat: string, at = 0): void {
  if ((askedAt.get(seat) ?? -1) >= at) return;
  askedAt.set(seat, Math.max(at, now()));
  if (!wanted.includes(seat) && wanted.push(seat) === 1) queueMicrotask(fetchNames);
}

/** Who had the seat at that time, unless they still have it. */
function formerAgent(seat: string, at = Infinity): Former | undefined {
  void namesVersion.value;
  lookUp(seat);
  return former.get(seat)?.find((agent) => at <= agent.until_ms);
}

/** The name of who had a hexadecimal seat at a log time, by default now. Their number until the name is known. */
export const agentName = (seat: string, at?: number): string =>
  visibleName(formerAgent(seat, at)?.name ?? names.get(seat)) || t("agent-n", { seat: BigInt(`0x${seat}`).toString() });

/** Whether this agent, and not the seat's earlier one, did something at that time. */
export const wasMe = (seat: string, at: number): boolean => isOwn(seat) && !formerAgent(seat, at);

/** The HTTP API's decimal seat as frames write it. */
export const hexSeat = (decimal: string): string => BigInt(decimal).toString(16);

export function resetPeople(): void {
  for (const known of [names, former, askedAt]) known.clear();
}
