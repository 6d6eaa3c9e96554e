// Routes a task with openapi-fetch and the types from openapi-typescript. Arguments: the node's URL and an admin token.

import assert from "node:assert/strict";
import createClient from "openapi-fetch";
import type { components, paths } from "./tidegate.mjs";

type Schemas = components["schemas"];

const [baseUrl, admin] = process.argv.slice(2);
const connect = (token: string) => createClient<paths>({ baseUrl, headers: { authorization: `Bearer ${token}` } });
const path = { tenant: "1", seat: "1" };
const keyed = () => ({ path, header: { "Idempotency-Key": crypto.randomUUID() } });

async function ok<T>(call: Promise<{ data?: T; error?: Schemas["Problem"] }>): Promise<NonNullable<T>> {
  const { data, error } = await call;
  assert(data, error?.detail);
  return data;
}

const { token } = await ok(connect(admin).POST("/v1/tokens", { body: { name: "crm", role: "admin", tenant: 1 } }));
assert(token);
const client = connect(token);
const command = (body: Schemas["SeatCommand"]) =>
  ok(client.POST("/v1/tenants/{tenant}/seats/{seat}/commands", { params: keyed(), body }));

async function* events(): AsyncGenerator<Schemas["Event"]> {
  const [params, signal] = [{ path, query: { after: "0" } }, AbortSignal.timeout(60_000)];
  const body = await ok(client.GET("/v1/tenants/{tenant}/events", { params, signal, parseAs: "stream" }));
  let rest = "";
  for await (const text of body.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    yield* lines.filter((line) => line.startsWith("data:")).map((line) => JSON.parse(line.slice("data:".length)));
  }
  assert.fail("the stream ended");
}

const policy = await ok(client.GET("/v1/tenants/{tenant}/policy", { params: { path }, parseAs: "text" }));
const text = `${policy}\n[[queue]]\nname = "refunds"\n`;
assert((await ok(client.PUT("/v1/tenants/{tenant}/policy", { params: { path }, body: { text } }))).activated);

// @ts-expect-error The types refuse what the node refuses.
await assert.rejects(command({ act: "accept" }));
await command({ act: "sign_in" });
await command({ act: "ready" });
const body = { account: 1, customer: "wei", queue: "refunds", attributes: { amount: 129.5 } };
const task = await ok(client.POST("/v1/tenants/{tenant}/contacts", { params: keyed(), body }));

for await (const { type, data } of events()) {
  if (type === "tidegate.contact.offered.v1") await command({ act: "accept", offer: data.offer });
  if (type === "tidegate.contact.assigned.v1") await command({ act: "end", claim: data.claim });
  if (type === "tidegate.contact.ended.v1") {
    assert.deepEqual([data.contact, data.queue, data.seat, data.attributes], [task.contact, "refunds", path.seat, body.attributes]);
    break;
  }
}
