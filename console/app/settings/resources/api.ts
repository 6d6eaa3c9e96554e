// Requests for resources, and for what their forms choose from.

import { ApiError, ok, type Schemas, unchanged } from "../../api/client";
import { inTenant, may, staff } from "../../api/session";
import { language } from "../../lib/language";
import { visibleName } from "../../lib/text";
import type { Option } from "../form";
import type { Resource } from "./draft";
import { getAt, listOf, type Table, tableOf, textOf } from "./json";
import type { Schema } from "./schema";

const ONE = "/v1/tenants/{tenant}/resources/{kind}/{name}";
const inPath = () => ({ params: { path: inTenant() } });
const named = (kind: string, name: string) => ({ params: { path: inTenant({ kind, name }) } });

export const listResources = async (): Promise<Resource[]> => (await ok(staff.GET("/v1/tenants/{tenant}/resources", inPath()))).resources;
/** Undefined for somebody who may not see them. */
export const listAiAgents = async (): Promise<Resource[] | undefined> => (may("read_webhooks") ? (await listResources()).filter(({ kind }) => kind === "ai") : undefined);
/** The queues that AI agents hand over to. */
export const listHandOverQueues = async (): Promise<string[]> => (await listAiAgents())?.map(({ settings }) => String(settings.people)) ?? [];
export const listChannels = async (): Promise<Schemas["ChannelRow"][]> => (await ok(staff.GET("/v1/tenants/{tenant}/channels", inPath()))).channels;

export const readResource = (kind: string, name: string): Promise<Resource | undefined> =>
  ok(staff.GET(ONE, named(kind, name))).catch((error: unknown) => {
    if (error instanceof ApiError && error.problem.status === 404) return undefined;
    throw error;
  });

export const putResource = (kind: string, name: string, body: Schemas["ResourceDraft"], etag?: string): Promise<Resource> =>
  ok(staff.PUT(ONE, { ...named(kind, name), body, headers: unchanged(etag) }));

export const testResource = (kind: string, name: string, body: Schemas["ResourceDraft"]): Promise<Schemas["ResourceTest"]> =>
  ok(staff.POST(`${ONE}/test`, { ...named(kind, name), body }));

export const deleteResource = ({ kind, name, etag }: Resource): Promise<Resource> => ok(staff.DELETE(ONE, { ...named(kind, name), headers: unchanged(etag) }));

export const authorizeMailbox = (name: string): Promise<Schemas["MailAuthorization"]> =>
  ok(staff.POST("/v1/tenants/{tenant}/resources/email/{name}/authorize", { params: { path: inTenant({ name }) } }));

export const editPolicy = (body: Schemas["EditPolicy"] = {}): Promise<Schemas["EditedPolicy"]> =>
  ok(staff.POST("/v1/tenants/{tenant}/policy/edit", { ...inPath(), body }));

/** Applies the changes that `changesOf` computes from the active policy, unless somebody activates another meanwhile. */
export async function changePolicy(changesOf: (policy: Table) => { path: string; value: unknown }[]): Promise<void> {
  const active = await editPolicy();
  const changes = changesOf(active.document);
  if (changes.length === 0) return;
  const { text } = await editPolicy({ text: active.text, changes });
  const headers = { "Content-Type": "application/toml", ...unchanged(`"${active.hash}"`) };
  await ok(staff.PUT("/v1/tenants/{tenant}/policy", { ...inPath(), body: text, bodySerializer: (body) => body, headers }));
}

/** A saved TOML file as JSON. */
export async function readDocument({ kind, name }: Resource, file: string): Promise<Table | undefined> {
  const { files } = await ok(staff.GET(`${ONE}/files`, { params: { path: inTenant({ kind, name }), query: { file } } }));
  return files[0]?.document ?? undefined;
}

export async function listAgents(): Promise<Schemas["Agent"][]> {
  const agents: Schemas["Agent"][] = [];
  for (let cursor: string | null | undefined; cursor !== null; ) {
    const page: Schemas["AgentPage"] = await ok(staff.GET("/v1/tenants/{tenant}/agents", { params: { path: inTenant(), query: { cursor, limit: 1000 } } }));
    agents.push(...page.agents);
    cursor = page.next_cursor ?? null;
  }
  return agents;
}

export function queueOptions(policy: Table): Option[] {
  const labels = listOf(getAt(policy, "/desk/queue")).map(tableOf);
  return listOf(policy.queue).map((queue) => {
    const name = String(getAt(queue, "/name"));
    const label = labels.find((one) => one.name === name);
    return [name, visibleName(textOf(label?.[language.value]) ?? textOf(label?.en) ?? name)];
  });
}

/** What a resource's form needs besides the resource. */
export interface Surroundings {
  schema: Schema;
  operatorOnly: boolean;
  policy: Table;
  resources: Resource[];
  agents: Schemas["Agent"][];
}

export async function readSurroundings(kind: string): Promise<Surroundings> {
  const [{ kinds }, { document }, resources, agents] = await Promise.all([
    ok(staff.GET("/v1/resource-kinds")), editPolicy(), listResources(), kind === "voice" && may("read_floor") ? listAgents() : [],
  ]);
  const own = kinds.find((one) => one.kind === kind);
  if (!own) throw new ApiError({ status: 404 });
  return { schema: own.schema as Schema, operatorOnly: own.operator_only, policy: document, resources, agents };
}
