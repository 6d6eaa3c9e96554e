// Runs the forecasts that the page shows without being asked, one after the other.

import { useEffect, useState } from "preact/hooks";
import { now } from "../api/session";
import { type Forecast, PERCENT_MAX, type Plan, type Result, scaled, switched, type Traffic, whatIf } from "./forecast";

/** The hour as things are, and then with each plan switched the other way. */
export interface Outlook {
  result?: Result;
  /** When the hour starts. */
  atMs: number;
  /** Whether forecasts are quick enough to run many of them unasked. */
  isQuick?: boolean;
  plans: { plan: Plan; forecast: Forecast }[];
  isRunning: boolean;
  error?: unknown;
}

/** The same hour at several levels of traffic. */
export interface Curve {
  points: Map<number, Forecast>;
  isRunning: boolean;
  error?: unknown;
}

export const PLANS_COMPARED = 4;
/** In percent of the expected traffic. */
export const LEVELS = [50, 100, 150, 200, 250, 300];
const QUICK_MS = 2_000;
const NO_FORECAST_RETRY_MS = 15_000;

/** State that `work` fills in step by step. It starts again with new `deps`, and drops what an older run still finds. */
function useSteps<State extends { isRunning: boolean; error?: unknown }>(
  first: State, work: (show: (change: Partial<State>) => void, unwanted: AbortSignal) => Promise<void>, deps: unknown[],
): State {
  const key = JSON.stringify(deps);
  const [found, setFound] = useState({ key, state: first });
  useEffect(() => {
    const run = new AbortController();
    let state = first;
    function show(change: object): void {
      state = { ...state, ...change };
      if (!run.signal.aborted) setFound({ key, state });
    }
    work(show, run.signal).then(() => show({ isRunning: false }), (error) => show({ isRunning: false, error }));
    return () => run.abort();
  }, [key]);
  return found.key === key ? found.state : first;
}

/** What a forecast depends on in the plans. */
export const planStates = (plans?: Plan[]): unknown => plans?.map(({ name, on, until_ms }) => [name, on, until_ms]);

export function useOutlook(traffic: Traffic, plans: Plan[] | undefined, turn: number): Outlook {
  return useSteps<Outlook>({ atMs: 0, plans: [], isRunning: true }, async (show, unwanted) => {
    if (!plans) return;
    for (;;) {
      const [atMs, began] = [now(), performance.now()];
      const result = await whatIf({ traffic }, unwanted);
      show({ result, atMs, isQuick: performance.now() - began < QUICK_MS });
      if (result.forecast) break;
      await new Promise((done) => setTimeout(done, NO_FORECAST_RETRY_MS));
    }
    let compared: Outlook["plans"] = [];
    for (const plan of plans.slice(0, PLANS_COMPARED)) {
      const { forecast } = await whatIf({ traffic, proposal: switched(plan) }, unwanted);
      if (forecast) show({ plans: (compared = [...compared, { plan, forecast }]) });
    }
  }, [traffic, planStates(plans), turn]);
}

export function useCurve(traffic: Traffic, plan: Plan | undefined, isWanted: boolean): Curve {
  return useSteps<Curve>({ points: new Map(), isRunning: true }, async (show, unwanted) => {
    const points = new Map<number, Forecast>();
    for (const level of isWanted ? LEVELS : []) {
      const assumed = scaled(traffic, level);
      if ((assumed.percent ?? 0) > PERCENT_MAX) return;
      const { forecast } = await whatIf({ traffic: assumed, proposal: plan && switched(plan) }, unwanted);
      if (forecast) show({ points: new Map(points.set(level, forecast)) });
    }
  }, [traffic, plan?.name, isWanted]);
}
