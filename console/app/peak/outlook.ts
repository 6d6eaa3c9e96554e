// The one forecast that the page shows: the hour as things are, and with each plan switched the other way.

import { useEffect, useRef } from "preact/hooks";
import { now } from "../api/session";
import { useLoad } from "../lib/hooks";
import { type Plan, type Result, switched, type Traffic, whatIf } from "./forecast";

export interface Outlook {
  result: Result;
  /** When the hour starts. */
  atMs: number;
  /** The plans as they were then. */
  plans: Plan[];
}

/** One for each colour of the chart, beside the hour as things are. */
export const PLANS_COMPARED = 4;
const REFRESH_MS = 30_000;

/** What a forecast depends on in the plans. */
export const planStates = (plans?: Plan[]): string => JSON.stringify(plans?.map(({ name, on, until_ms }) => [name, on, until_ms]));

/** The last forecast stays, marked as stale, while one for other traffic or plans is made. */
export function useOutlook(traffic: Traffic, all: Plan[] | undefined): { outlook?: Outlook; isStale: boolean; error?: unknown } {
  const run = useRef<AbortController | null>(null);
  useEffect(() => () => run.current?.abort(), []);
  const { data, error } = useLoad(async () => {
    if (!all) return undefined;
    run.current?.abort();
    run.current = new AbortController();
    const plans = all.slice(0, PLANS_COMPARED);
    const compare_peak_plans = Object.fromEntries(plans.flatMap((plan) => Object.entries(switched(plan)?.peak_plans ?? {})));
    return { atMs: now(), plans, result: await whatIf({ traffic, compare_peak_plans }, run.current.signal) };
  }, [traffic, planStates(all)], REFRESH_MS);
  const last = useRef(data);
  last.current = data ?? last.current;
  return { outlook: last.current, isStale: !data || !!error, error };
}
