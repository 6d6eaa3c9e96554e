// Agents' states in colour: a dot for one, and a bar for the whole team.

import type { VNode } from "preact";
import { AGENT_STATES } from "./names";
import "./states.css";

export const StateDot = ({ state }: { state: string }): VNode => <i class="state-dot" data-color={state} />;

/** Those who are signed out are left out. The numbers must stand beside it. */
export function StateBar({ counts }: { counts: Record<string, number | undefined> }): VNode {
  const present = AGENT_STATES.filter((state) => state !== "signed_out" && counts[state]);
  return <span class="state-bar" aria-hidden>{present.map((state) => <i key={state} data-color={state} style={{ flexGrow: counts[state] }} />)}</span>;
}
