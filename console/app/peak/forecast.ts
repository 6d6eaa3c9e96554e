// Forecasts of the next hour: their metrics, what a change means, and the requests.

import { ApiError, ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { count, percent, seconds } from "../lib/format";

export type Range = Schemas["ForecastRange"];
export type Forecast = Schemas["Forecast"];
export type Result = Schemas["WhatIfResult"];
export type Plan = Schemas["PeakPlanState"];
export type Traffic = NonNullable<Schemas["WhatIf"]["traffic"]>;
export type Verdict = "better" | "worse" | "unclear";

export interface Metric {
  name: keyof Schemas["ForecastMetrics"];
  text(value: number | null | undefined): string;
  /** The sign of a change for the better. */
  better: -1 | 0 | 1;
}

export const METRICS: Metric[] = [
  { name: "contacts", text: count, better: 0 },
  { name: "service_level", text: percent, better: 1 },
  { name: "abandonment", text: percent, better: -1 },
  { name: "mean_wait_s", text: seconds, better: -1 },
  { name: "waiting_at_end", text: count, better: -1 },
];

export const PERCENT_MAX = 10_000;
const BUSY_RETRIES = 3;
const BUSY_PAUSE_MS = 2_000;

/** A change is clear only if its whole range lies on one side of zero. */
export function verdictOf({ better }: Metric, change?: Range | null): Verdict | undefined {
  if (!change || !better) return undefined;
  if (change.low <= 0 && change.high >= 0) return "unclear";
  return change.median * better > 0 ? "better" : "worse";
}

/** Switches a plan the other way. A forecast counts in whole minutes, and ends after an hour. */
export const switched = (plan: Plan, lastsS = 3600): Schemas["WhatIf"]["proposal"] =>
  ({ peak_plans: { [plan.name]: plan.on ? 0 : Math.min(60, Math.ceil(lastsS / 60)) } });

/** A percentage of the expected traffic. */
export function scaled(traffic: Traffic, share: number): Traffic {
  const scale = (value: number): number => Math.round((value * share) / 100);
  const per_hour = Object.fromEntries(Object.entries(traffic.per_hour ?? {}).map(([queue, rate]) => [queue, scale(rate)]));
  return { ...traffic, percent: scale(traffic.percent ?? 100), per_hour };
}

let running: Promise<unknown> = Promise.resolve();

/** A server runs one forecast at a time, so these take turns. One that is no longer wanted when its turn comes is not sent. */
export function whatIf(body: Schemas["WhatIf"], unwanted?: AbortSignal): Promise<Result> {
  const params = { path: inTenant() };
  async function ask(): Promise<Result> {
    for (let tries = 0; ; tries++) {
      unwanted?.throwIfAborted();
      try {
        return await ok(staff.POST("/v1/tenants/{tenant}/what-if", { params, body }));
      } catch (error) {
        if (!(error instanceof ApiError) || error.slug !== "busy" || tries === BUSY_RETRIES) throw error;
        await new Promise((done) => setTimeout(done, BUSY_PAUSE_MS));
      }
    }
  }
  const result = running.then(ask, ask);
  running = result;
  return result;
}
