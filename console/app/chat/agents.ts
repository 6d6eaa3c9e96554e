// The display names of the agents in this conversation. Those that the socket does not tell are asked for once each.

import { effect, untracked } from "@preact/signals";
import { ok } from "../api/client";
import type { Item } from "../transcript/item";
import { shared } from "../transcript/messages";
import { isLive, namesToldAfter } from "./connection";
import { renewSession, web } from "./session";
import { agentNames, face, items, nameAgent } from "./state";

const NAMED_KINDS = ["assigned", "joined", "agent"];

const asked = new Set<string>();

export const agentName = (item?: Pick<Item, "seat" | "ai">): string | undefined => (item?.seat && !item.ai ? agentNames.value[item.seat] : undefined);
export const authorOf = (item: Pick<Item, "seat" | "ai">): string => agentName(item) ?? shared(item.ai ? "ai" : "agent");

/** After a failure, the next item or connection asks again. */
async function ask(seat: string, n: number): Promise<void> {
  asked.add(seat);
  try {
    await renewSession();
    const { name } = await ok(web.GET("/v1/web/agent", { params: { query: { n } } }));
    if (name) nameAgent(seat, name);
  } catch {
    asked.delete(seat);
  }
}

export function learnAgentNames(): void {
  if (face.peek().agent_names === false) return;
  effect(() => {
    if (!isLive.value) return;
    for (const { seat, ai, kind, n } of items.value) {
      const isUntold = n <= namesToldAfter.value && !ai && NAMED_KINDS.includes(kind);
      if (seat && isUntold && !asked.has(seat) && !agentNames.peek()[seat]) untracked(() => ask(seat, n));
    }
  });
}
