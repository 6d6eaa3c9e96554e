// Forecasts of the next hour: their metrics, what a change means, and the requests.

import { ApiError, ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { count, seconds, UNKNOWN } from "../lib/format";

export type Range = Schemas["ForecastRange"];
export type Forecast = Schemas["Forecast"];
export type Result = Schemas["WhatIfResult"];
export type Plan = Schemas["PeakPlanState"];
export type Traffic = NonNullable<Schemas["WhatIf"]["traffic"]>;
export type Verdict = "better" | "worse" | "unclear";

/** A queue below its target. Shares are 0 to 1. */
export interface Miss {
  name: string;
  level: number;
  target: number;
  /** When the hour ends. */
  waiting: number;
}

export interface Metric {
  name: keyof Schemas["ForecastMetrics"];
  text(value: number | null | undefined): string;
  /** The sign of a change for the better. */
  better: -1 | 0 | 1;
}

/** A forecast is not exact to a tenth of a point. */
export const percent: Metric["text"] = (share) => (typeof share === "number" ? `${Math.round(share * 100)}%` : UNKNOWN);

export const METRICS: Metric[] = [
  { name: "contacts", text: count, better: 0 },
  { name: "service_level", text: percent, better: 1 },
  { name: "abandonment", text: percent, better: -1 },
  { name: "mean_wait_s", text: seconds, better: -1 },
  { name: "waiting_at_end", text: count, better: -1 },
];

export const PERCENT_MAX = 10_000;
/** The pauses grow, and together outlast the longest forecast of somebody else. */
const BUSY_RETRIES = 9;
const BUSY_PAUSE_MS = 500;

/** A change is clear only if its whole range lies on one side of zero. */
export function verdictOf({ better }: Metric, change?: Range | null): Verdict | undefined {
  if (!change || !better) return undefined;
  if (change.low <= 0 && change.high >= 0) return "unclear";
  return change.median * better > 0 ? "better" : "worse";
}

/** Switches a plan the other way. A forecast counts in whole minutes, and ends after an hour. */
export const switched = (plan: Plan, lastsS = 3600): Schemas["WhatIf"]["proposal"] =>
  ({ peak_plans: { [plan.name]: plan.on ? 0 : Math.min(60, Math.ceil(lastsS / 60)) } });

/** The hour with one plan switched the other way. */
export interface Scenario extends Pick<Schemas["ForecastPlan"], "proposed" | "change"> {
  plan: Plan;
  /** A colour token. */
  color: string;
}

/** What a switch is judged by. */
export const JUDGED = METRICS.filter(({ name }) => ["service_level", "abandonment", "mean_wait_s"].includes(name));

/** The metrics that a switch clearly changes in this direction. */
export const changed = ({ change }: Pick<Scenario, "change">, verdict: Verdict): Metric[] =>
  JUDGED.filter((metric) => verdictOf(metric, change.total[metric.name]) === verdict);

export function overall(scenario: Pick<Scenario, "change">): Verdict | "mixed" {
  const [isBetter, isWorse] = [changed(scenario, "better").length > 0, changed(scenario, "worse").length > 0];
  return isBetter ? (isWorse ? "mixed" : "better") : isWorse ? "worse" : "unclear";
}

/** Of the switches that only help, the one that gains the most in service level and abandonment together. */
export function bestOf<One extends Pick<Scenario, "change">>(scenarios: One[]): One | undefined {
  const gain = ({ change: { total } }: One): number => (total.service_level?.median ?? 0) - (total.abandonment?.median ?? 0);
  return scenarios.filter((one) => overall(one) === "better").toSorted((a, b) => gain(b) - gain(a))[0];
}

/** The queues' service level targets, weighted by the contacts that each expects; 0 to 1. */
export function targetOf(queues: Schemas["ForecastQueue"][], percentOf: (queue: string) => number | undefined): number | undefined {
  const known = queues.flatMap(({ name, contacts }) => (percentOf(name) === undefined ? [] : [[percentOf(name) ?? 0, contacts.median] as const]));
  const contacts = known.reduce((sum, [, weight]) => sum + weight, 0);
  return contacts ? known.reduce((sum, [target, weight]) => sum + target * weight, 0) / contacts / 100 : undefined;
}

/** The queues that are expected to miss their own target, the furthest below it first. A good total can hide them. */
export function missesOf(queues: Schemas["ForecastQueue"][], percentOf: (queue: string) => number | undefined): Miss[] {
  const levels = queues.flatMap(({ name, contacts, service_level, waiting_at_end }): Miss[] =>
    (service_level && contacts.median > 0 ? [{ name, level: service_level.median, target: (percentOf(name) ?? 0) / 100, waiting: waiting_at_end.median }] : []));
  return levels.filter(({ level, target }) => level < target).toSorted((a, b) => a.level - a.target - (b.level - b.target));
}

let running: Promise<unknown> = Promise.resolve();

/** A server runs one forecast at a time, so these take turns. One that is no longer wanted is stopped. */
export function whatIf(body: Schemas["WhatIf"], unwanted?: AbortSignal): Promise<Result> {
  const params = { path: inTenant() };
  async function ask(): Promise<Result> {
    for (let tries = 0; ; tries++) {
      unwanted?.throwIfAborted();
      try {
        return await ok(staff.POST("/v1/tenants/{tenant}/what-if", { params, body, signal: unwanted }));
      } catch (error) {
        if (!(error instanceof ApiError) || error.slug !== "busy" || tries === BUSY_RETRIES) throw error;
        await new Promise((done) => setTimeout(done, BUSY_PAUSE_MS * (tries + 1)));
      }
    }
  }
  const result = running.then(ask, ask);
  running = result;
  return result;
}

export const switchOn = (plan: string, lasts_s: number): Promise<unknown> =>
  ok(staff.POST("/v1/tenants/{tenant}/peak-plans/{plan}/on", { params: { path: inTenant({ plan }) }, body: { lasts_s } }));
