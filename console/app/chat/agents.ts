// The display names of the agents in this conversation, asked for once each.

import { effect, signal, untracked } from "@preact/signals";
import { ok } from "../api/client";
import { visibleName } from "../lib/text";
import type { Item } from "../transcript/item";
import { shared } from "../transcript/messages";
import { isLive } from "./connection";
import { renewSession, web } from "./session";
import { face, items } from "./state";

const NAMED_KINDS = ["assigned", "joined", "agent"];

/** By seat. */
export const agentNames = signal<Record<string, string | undefined>>({});
const asked = new Set<string>();

export const agentName = (item?: Pick<Item, "seat" | "ai">): string | undefined => (item?.seat && !item.ai ? agentNames.value[item.seat] : undefined);
export const authorOf = (item: Pick<Item, "seat" | "ai">): string => agentName(item) ?? shared(item.ai ? "ai" : "agent");

/** After a failure, the next item or connection asks again. */
async function ask(seat: string, n: number): Promise<void> {
  asked.add(seat);
  try {
    await renewSession();
    const { name } = await ok(web.GET("/v1/web/agent", { params: { query: { n } } }));
    if (name) agentNames.value = { ...agentNames.peek(), [seat]: visibleName(name) };
  } catch {
    asked.delete(seat);
  }
}

export function learnAgentNames(): void {
  if (face.peek().agent_names === false) return;
  effect(() => {
    if (!isLive.value) return;
    for (const { seat, ai, kind, n } of items.value) if (seat && !ai && !asked.has(seat) && NAMED_KINDS.includes(kind)) untracked(() => ask(seat, n));
  });
}
