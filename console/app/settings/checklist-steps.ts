// The first steps of a new team, and which of them the tenant's state shows to be done.

import type { Schemas } from "../api/client";
import type { Resource } from "./resources/draft";
import { getAt, listOf, type Table, textsOf } from "./resources/json";

export interface TenantState {
  resources: Resource[];
  agents: Schemas["Agent"][];
  policy: Table;
  replies: number;
  hasContacts: boolean;
}

export interface Step {
  id: string;
  /** Below `#/settings/`. */
  path: string[];
  done: boolean;
  /** It was begun, but does not work yet. */
  stuck?: boolean;
  optional?: boolean;
}

function isWorking({ error, source, settings, secrets }: Resource): boolean {
  const refreshToken = getAt(settings, "/oauth/refresh_token_file");
  return !error && (source === "file" || !refreshToken || secrets.includes(String(refreshToken)));
}

export function stepsOf({ resources, agents, policy, replies, hasContacts }: TenantState): Step[] {
  const ofKind = (...kinds: string[]): Resource[] => resources.filter((one) => kinds.includes(one.kind));
  function connecting(id: string, found: Resource[], fresh: string[]): Step {
    const done = found.some(isWorking);
    const stuck = done ? undefined : found[0];
    return { id, done, stuck: !!stuck, path: stuck ? [fresh[0], stuck.kind, stuck.name] : done ? [fresh[0]] : fresh };
  }
  const inboxes = ofKind("inbox");
  const embeddable = inboxes.some((one) => textsOf(one.settings.origins).length > 0 && isWorking(one));
  const editable = inboxes.find((one) => one.source === "api");
  return [
    { id: "widget", path: embeddable ? ["widget"] : editable ? ["widget", "inbox", editable.name] : ["widget", "new", "inbox"], done: embeddable },
    connecting("email", ofKind("email"), ["email"]),
    // After the mailbox, which sends the invitations.
    { id: "team", path: ["people"], done: agents.some((agent) => !agent.disabled && !("ai" in agent.skills)) },
    { id: "contact", path: ["widget"], done: hasContacts },
    { ...connecting("ai", ofKind("ai"), ["ai", "new", "ai"]), optional: true },
    { id: "hours", path: ["hours"], done: listOf(policy.queue).some((queue) => getAt(queue, "/hours")), optional: true },
    { id: "replies", path: ["replies"], done: replies > 0, optional: true },
    { ...connecting("messaging", ofKind("wechat", "wecom", "channel"), ["messaging"]), optional: true },
    { ...connecting("voice", ofKind("voice"), ["voice"]), optional: true },
  ];
}
