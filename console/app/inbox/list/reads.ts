// What the list reads of a single conversation that the agent serves or keeps.

import { ok } from "../../api/client";
import { desk } from "../../api/session";
import type { Item } from "../../transcript/item";
import { fromRow } from "../../transcript/rows";

/** One page of its items. */
export async function readKept(conversation: string, after: number): Promise<Item[]> {
  const params = { path: { conversation }, query: { after, limit: 1_000 } };
  return (await ok(desk.GET("/v1/desk/conversations/{conversation}/messages", { params }))).items.map(fromRow);
}

/** The sender of an e-mail thread. */
export async function senderOf(conversation: string): Promise<string | undefined> {
  const thread = await ok(desk.GET("/v1/desk/threads/{conversation}", { params: { path: { conversation } } })).catch(() => undefined);
  const customer = thread?.parties.find(({ role }) => role === "customer");
  return customer?.name || customer?.address;
}
