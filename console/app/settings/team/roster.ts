// The team as one list. The server keeps agents and the users who sign in apart; a person is either or both.

import { signal } from "@preact/signals";
import { base, linkBase, ok, type Schemas, unchanged } from "../../api/client";
import { inTenant, may, staff, staffGrant, tenant } from "../../api/session";
import { language } from "../../lib/language";
import { Refusal } from "../form";
import { declareSkills, readPolicy, same } from "../routing/policy";
import { t } from "./messages";

export type Agent = Schemas["Agent"];
export type User = Schemas["UserRow"];
export type Role = Schemas["PutUser"]["role"];

export interface Person {
  key: string;
  name: string;
  agent?: Agent;
  user?: User;
}

export interface Invitation {
  login: string;
  link: string;
  expiresMs: number;
  mail: Schemas["Invitation"]["mail"];
}

/** A person as the form holds them. */
export interface Draft {
  name?: string;
  login?: string;
  email?: string;
  role: Role;
  /** Whether somebody with another role has the role `agent` too. */
  takes: boolean;
  hasAgent?: boolean;
  skills?: Record<string, number>;
  units?: number;
  disabled?: boolean;
}

/** One login can be a user of several tenants. */
type Membership = Pick<User, "login" | "tenant">;

export const ROLES: Role[] = ["agent", "supervisor", "operator", "planner", "viewer", "admin"];
export const AI_SKILL = "ai";
const DEFAULT_UNITS = 3;
const OWN_LEVEL = 5;

/** The language of invitations, if it is not the reader's. */
export const mailLanguage = signal<"en" | "zh" | undefined>(undefined);

/** A user of all tenants may have a seat in each. */
const seatIn = (user: User, here: number | null): string | null | undefined => (user.tenant ? user.seat : user.seats.find((one) => one.tenant === here)?.seat);

export const isAi = (agent?: Agent): boolean => !!agent && Object.hasOwn(agent.skills, AI_SKILL);
export const isSelf = ({ user }: Person): boolean => !!user && user.login === staffGrant.value?.me.login;
export const rolesOf = ({ user }: Person): string[] => (user ? [user.role, ...user.other_roles] : ["agent"]);
/** A supervisor always has an agent's record, to whisper and barge. Whoever may issue desk tokens can open the desk of their own. */
export const takesByRole = ({ role, hasAgent }: Draft): boolean =>
  role === "agent" || role === "supervisor" || (!!hasAgent && (role === "operator" || role === "admin"));
export const takesConversations = (draft: Draft): boolean => draft.takes || takesByRole(draft);

export async function readAgents(): Promise<Agent[]> {
  const agents: Agent[] = [];
  let cursor: string | undefined;
  do {
    const page: Schemas["AgentPage"] = await ok(staff.GET("/v1/tenants/{tenant}/agents", { params: { path: inTenant(), query: { limit: 1000, cursor } } }));
    agents.push(...page.agents);
    cursor = page.next_cursor ?? undefined;
  } while (cursor);
  return agents;
}

/** The users of the tenant on screen, and those of every tenant. */
export async function readUsers(): Promise<User[]> {
  if (!may("manage_tokens")) return [];
  const here = tenant.peek();
  return (await ok(staff.GET("/v1/users"))).users.filter((user) => !user.tenant || user.tenant === here);
}

/** A user whose agent is gone is listed too: they could not be removed otherwise. */
export function peopleOf(agents: Agent[], users: User[], here = tenant.peek()): Person[] {
  const bySeat = new Map(users.map((user) => [seatIn(user, here), user]));
  const withAgent = agents.map((agent): Person => ({ key: `agent-${agent.seat}`, name: agent.name, agent, user: bySeat.get(agent.seat) }));
  const joined = new Set(withAgent.map((person) => person.user));
  const others = users.filter((user) => !joined.has(user)).map((user): Person => ({ key: `user-${user.tenant ?? 0}-${user.login}`, name: user.login, user }));
  const order = new Intl.Collator(undefined, { numeric: true });
  return [...withAgent, ...others].sort((one, other) => Number(isAi(one.agent)) - Number(isAi(other.agent)) || order.compare(one.name, other.name));
}

export function draftOf(person?: Person): Draft {
  const { agent, user } = person ?? {};
  return {
    name: agent?.name, login: user?.login, email: user?.email ?? undefined, role: (user?.role ?? "agent") as Role, takes: !!person && rolesOf(person).includes("agent"),
    hasAgent: !!agent, skills: agent?.skills, units: agent?.units ?? DEFAULT_UNITS, disabled: agent?.disabled,
  };
}

/** The tenant that a user belongs to after a save. An administrator reaches as far as whoever appoints them; an agent's record belongs to one tenant. */
export function tenantFor(draft: Draft, user: User | undefined, here: number | null, own: number | null): number | null {
  if (user?.role === draft.role && !user.tenant && seatIn(user, here)) return null;
  if (takesConversations(draft)) return here;
  if (user?.role === draft.role) return user.tenant ?? null;
  return draft.role === "admin" ? own : here;
}

const userPath = ({ login, tenant: id }: Membership) => ({ tenant: String(id), login });

/** Also clears the user's password. The node e-mails the link if it can. */
export async function invite(user: Membership & { etag?: string }): Promise<Invitation> {
  const body = { send_mail: true, language: mailLanguage.peek() ?? language.peek(), base_url: linkBase };
  const request = { params: { path: userPath(user) }, headers: user.etag ? unchanged(user.etag) : {}, body };
  const made = await ok(user.tenant ? staff.POST("/v1/tenants/{tenant}/users/{login}/invitation", request) : staff.POST("/v1/users/{login}/invitation", request));
  return { login: user.login, expiresMs: made.expires_ms, mail: made.mail, link: `${base}sign-in/#invitation=${made.invitation}` };
}

async function assertUnchanged(user: User): Promise<void> {
  const now = (await readUsers()).find((one) => one.login === user.login && one.tenant === user.tenant);
  if (now?.etag !== user.etag) throw new Refusal(() => t("failure-412"));
}

export async function removePerson({ agent, user }: Person): Promise<void> {
  if (agent && user) await assertUnchanged(user);
  if (agent) await ok(staff.DELETE("/v1/tenants/{tenant}/agents/{agent}", { params: { path: inTenant({ agent: agent.seat }) }, headers: unchanged(agent.etag) }));
  if (!user) return;
  const request = { params: { path: userPath(user) }, headers: unchanged(user.etag) };
  await ok(user.tenant ? staff.DELETE("/v1/tenants/{tenant}/users/{login}", request) : staff.DELETE("/v1/users/{login}", request));
}

/** What the server has of a person. A save updates it at each step, so that a second try creates nothing twice. */
export type Stored = Pick<Person, "agent" | "user"> & { uninvited?: boolean };

const readAgent = (seat: string): Promise<Agent> => ok(staff.GET("/v1/tenants/{tenant}/agents/{agent}", { params: { path: inTenant({ agent: seat }) } }));

async function saveAgent(draft: Draft, stored: Stored): Promise<void> {
  const { agent } = stored;
  const body = { name: draft.name?.trim() ?? "", skills: draft.skills ?? {}, units: draft.units ?? DEFAULT_UNITS, disabled: !!draft.disabled };
  if (agent && same(body, { name: agent.name, skills: agent.skills, units: agent.units, disabled: agent.disabled })) return;
  const added = Object.keys(body.skills).filter((skill) => !Object.hasOwn(agent?.skills ?? {}, skill));
  if (added.length > 0 && may("write_policy")) await declareSkills(added);
  const seat = agent?.seat ?? (await ok(staff.GET("/v1/tenants/{tenant}/agents", { params: { path: inTenant(), query: { limit: 1 } } }))).unused_seat;
  const request = { params: { path: inTenant({ agent: seat }) }, headers: unchanged(agent?.etag), body: { ...body, cost_ms: agent?.cost_ms } };
  await ok(staff.PUT("/v1/tenants/{tenant}/agents/{agent}", request));
  stored.agent = await readAgent(seat);
}

async function saveUser(login: string, to: number | null, fields: Pick<Schemas["PutUser"], "role" | "other_roles" | "email">, stored: Stored): Promise<void> {
  const { user, agent } = stored;
  const body = { ...fields, seat: to ? agent?.seat : undefined };
  const request = { params: { path: userPath({ login, tenant: to }) }, headers: unchanged(user?.etag) };
  // Only the path without a tenant moves a user to another.
  const isWithin = to && (!user || user.tenant === to);
  stored.user = await ok(isWithin
    ? staff.PUT("/v1/tenants/{tenant}/users/{login}", { ...request, body })
    : staff.PUT("/v1/users/{login}", { ...request, body: { ...body, tenant: to ?? undefined } }));
  stored.uninvited ||= !user;
  // An agent's tag covers their login.
  if (agent) stored.agent = await readAgent(agent.seat);
}

/** Gives the signed-in user an agent's record with every skill. */
export async function becomeAgent(name: string, stored: Stored): Promise<void> {
  const skills = ((await readPolicy()).document.skills ?? []).filter((skill) => skill !== AI_SKILL);
  await saveAgent({ name, role: "agent", takes: true, skills: Object.fromEntries(skills.map((skill) => [skill, OWN_LEVEL])) }, stored);
  await ok(staff.PUT("/v1/tenants/{tenant}/own-seat", { params: { path: inTenant() }, body: { seat: stored.agent?.seat ?? "" } }));
}

/** Makes or changes the agent and the user. A new user gets an invitation. */
export async function savePerson(draft: Draft, stored: Stored): Promise<Invitation | undefined> {
  const { user } = stored;
  const login = user?.login ?? draft.login?.trim().toLowerCase();
  const kept = (user?.other_roles ?? []).filter((role) => role !== "agent" && role !== draft.role) as Role[];
  const roles = { role: draft.role, other_roles: draft.takes && draft.role !== "agent" ? [...kept, "agent" as const] : kept };
  const email = draft.email?.trim().toLowerCase() ?? "";
  const to = tenantFor(draft, user, tenant.peek(), staffGrant.peek()?.me.tenant ?? null);
  const isAgentNew = !stored.agent && takesConversations(draft);
  // Writing a user ends their sessions, so one who has not changed is left alone.
  const isUserWritten = !!login && (!user || user.role !== draft.role || !same(user.other_roles.toSorted(), roles.other_roles.toSorted()) ||
    email !== (user.email ?? "") || isAgentNew || (!!stored.agent && !!to && user.seat !== stored.agent.seat));
  // A save that is going to be refused must not leave an agent behind.
  if (isUserWritten && user) await assertUnchanged(user);
  if (login && !user && (await readUsers()).some((one) => one.login === login)) throw new Refusal(() => t("login-taken", { login }));
  if (stored.agent || isAgentNew) await saveAgent(draft, stored);
  if (login && isUserWritten) await saveUser(login, to, { ...roles, email }, stored);
  return stored.uninvited && stored.user ? invite(stored.user) : undefined;
}
