// The queues that a proposal makes worse, which its totals may hide.

import type { Schemas } from "../api";

type Queue = Schemas["WorkforceQueueService"];

/** The smallest change for the worse that counts, in order of importance. Less is noise of the simulation. */
const WORSE_BY = [["service_level", -0.005], ["abandonment", 0.005], ["wait_s", 5]] as const;

export interface Harm {
  queue: string;
  metric: (typeof WORSE_BY)[number][0];
  before: number;
  after: number;
}

/** For each harmed queue, the most important metric that gets worse. */
export function harms(before: Queue[], after: Queue[]): Harm[] {
  return before.flatMap(({ queue, service }) => {
    const changed = after.find((one) => one.queue === queue)?.service;
    for (const [metric, step] of WORSE_BY) {
      const old = service[metric];
      const now = changed?.[metric];
      if (typeof old === "number" && typeof now === "number" && (now - old) / step >= 1) return [{ queue, metric, before: old, after: now }];
    }
    return [];
  });
}
