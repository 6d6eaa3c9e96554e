// Names of queues, channels and agents, and the fields that choose among them.

import type { ComponentProps, VNode } from "preact";
import { useRef } from "preact/hooks";
import en from "../../l10n/en/names.ftl";
import zh from "../../l10n/zh/names.ftl";
import { ok, type Schemas } from "../api/client";
import { inTenant, staff, tenant } from "../api/session";
import { common } from "../lib/common";
import { UNKNOWN } from "../lib/format";
import { useFields, useLoad } from "../lib/hooks";
import { language, messages } from "../lib/language";
import { visibleName } from "../lib/text";
import { Field } from "./layout";
import type { QueueRow } from "./service-level";

/** The names of metrics, states and kinds of channels. */
export const terms = messages({ en, zh }, common);

export type LiveQueue = QueueRow & { ready: number; free: number; ai_ready: number; ai_free: number };
export type Agent = Schemas["LiveAgent"];
export type LiveView = Omit<Schemas["LiveView"], "queues"> & { queues: LiveQueue[] };
export type Catalog = Pick<LiveView, "queues" | "channels">;
export const AGENT_STATES = ["ready", "busy", "wrap_up", "paused", "not_responding", "signed_out"] as const;
export type AgentState = (typeof AGENT_STATES)[number];

const NAME_KEPT_MS = 60_000;
const CHOICES_MAX = 50;
const STATES_POLL_MS = 2_000;
const agents = new Map<string, { name: Promise<string | undefined>; until: number }>();

/** This list's cursor is the number of agents before the page. */
export async function readLive({ q, offset, ...query }: { q?: string; queue?: string; state?: AgentState; offset?: number; limit: number }): Promise<LiveView> {
  const view = await ok(staff.GET("/v1/tenants/{tenant}/live", { params: { path: inTenant(), query: { ...query, cursor: offset?.toString(), q: q?.trim() || undefined } } }));
  // The API document leaves a queue's members untyped.
  return view as unknown as LiveView;
}

const NO_NAMES: Catalog = { queues: [], channels: [] };

/** The tenant's queues and channels, read once. Undefined only while they load. */
export function useCatalog(): Catalog | undefined {
  const { data, error } = useLoad(() => readLive({ limit: 1 }), []);
  return data ?? (error ? NO_NAMES : undefined);
}

/** A code's name, or the code itself if it has none, as with a newer server. */
export const term = (prefix: string, code: string): string => (terms.has(`${prefix}-${code}`) ? terms(`${prefix}-${code}`) : visibleName(code));

/** A label from the policy in the reader's language. */
export const labelOf = (labels: { en?: string | null; zh?: string | null } | undefined, code?: string | null): string =>
  visibleName(labels?.[language.value] || code || UNKNOWN);

export const queueName = (catalog: Catalog | undefined, name?: string | null): string => labelOf(catalog?.queues.find((one) => one.name === name), name);

export function channelName(catalog: Catalog | undefined, account: number | string): string {
  const name = catalog?.channels.find((one) => String(one.account) === String(account))?.name;
  return name ? visibleName(name) : terms("account-numbered", { id: String(account) });
}

export const agentName = (name: string | null | undefined, seat: string): string => (name ? visibleName(name) : terms("agent-numbered", { id: seat }));

/** Names by seat; none for an agent who was removed. */
export async function agentNames(seats: (string | null | undefined)[]): Promise<Record<string, string | undefined>> {
  async function read(agent: string): Promise<[string, string | undefined]> {
    const key = `${tenant.peek()} ${agent}`;
    if ((agents.get(key)?.until ?? 0) <= performance.now()) {
      const found = ok(staff.GET("/v1/tenants/{tenant}/agents/{agent}", { params: { path: inTenant({ agent }) } }));
      agents.set(key, { name: found.then(({ name }) => name, () => undefined), until: performance.now() + NAME_KEPT_MS });
    }
    return [agent, await agents.get(key)?.name];
  }
  return Object.fromEntries(await Promise.all([...new Set(seats)].flatMap((seat) => (seat ? [read(seat)] : []))));
}

interface ChoiceProps {
  field: Pick<ComponentProps<"select">, "name" | "onInput" | "onChange"> & { value: string };
  /** What the field says while nothing is chosen. */
  empty: string;
}

interface AgentFieldProps extends ChoiceProps {
  usable?(agent: Agent): boolean;
  /** The queue for which agents are `available` or not. */
  queue?: string;
  /** Former agents to offer too. */
  removed?: { seat: string; name: string }[];
}

/** Chooses one agent. A large roster gets a search field. With `usable`, it also shows each agent's state. */
export function AgentField({ field, empty, usable, queue, removed = [] }: AgentFieldProps): VNode {
  const [{ find }, bind] = useFields({ find: "" });
  const { data } = useLoad(() => readLive({ q: find, queue, limit: CHOICES_MAX }), [find, queue], usable && STATES_POLL_MS);
  const { data: names } = useLoad(() => agentNames([field.value]), [field.value]);
  const isLarge = useRef(false);
  isLarge.current ||= (data?.of ?? 0) > CHOICES_MAX;
  const found = data?.agents ?? [];
  // A filter names a seat, so a seat that has a new agent is listed once.
  const former = [...new Map(removed.map((one) => [one.seat, one])).values()].filter(({ seat }) => !found.some((agent) => agent.seat === seat));
  const isElsewhere = field.value !== "" && ![...found, ...former].some((agent) => agent.seat === field.value);
  return (
    <>
      {isLarge.current && <Field label={terms("find-agent")}><input type="search" maxlength={20} {...bind("find")} /></Field>}
      <Field label={terms("agent")}>
        <select {...field}>
          <option value="">{empty}</option>
          {isElsewhere && <option value={field.value}>{agentName(names?.[field.value], field.value)}</option>}
          {found.map((agent) => (
            <option key={agent.seat} value={agent.seat} disabled={usable && !usable(agent)}>
              {agentName(agent.name, agent.seat)}{usable && ` · ${term("state", agent.state)} ${agent.used}/${agent.units}`}
            </option>
          ))}
          {former.map(({ seat, name }) => <option key={seat} value={seat}>{name}</option>)}
        </select>
      </Field>
    </>
  );
}

export function QueueField({ catalog, field, empty }: ChoiceProps & { catalog?: Catalog }): VNode {
  return (
    <Field label={terms("queue")}>
      <select {...field}>
        <option value="">{empty}</option>
        {catalog?.queues.map(({ name }) => <option key={name} value={name}>{queueName(catalog, name)}</option>)}
      </select>
    </Field>
  );
}

export function ChannelField({ catalog, field, empty }: ChoiceProps & { catalog?: Catalog }): VNode {
  return (
    <Field label={terms("channel")}>
      <select {...field}>
        <option value="">{empty}</option>
        {catalog?.channels.map(({ account, kind }) => <option key={account} value={account}>{channelName(catalog, account)} · {term("kind", kind)}</option>)}
      </select>
    </Field>
  );
}
