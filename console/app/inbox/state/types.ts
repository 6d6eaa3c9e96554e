// The frames of the desk protocol, and what the inbox keeps of them.

import type { Problem, Schemas } from "../../api/client";
import type { Item } from "../../transcript/item";

export type { Attachment, Item } from "../../transcript/item";

export interface Profile {
  name: string;
  email: string;
  attributes: Record<string, string>;
}

export interface Choice {
  code: string;
  en?: string;
  zh?: string;
}

export interface Catalogue {
  agent: string;
  pause: Choice[];
  decline: Choice[];
  queues: { name: string; en?: string; zh?: string; transfer?: boolean; wrap_up?: Choice[] }[];
  channels: { name: string; auto_accept?: boolean }[];
  /** The kinds of ticket. */
  orders: string[];
  warn_ms: number;
  breach_ms: number;
  file_bytes_max: number;
}

/** How many replies a channel still allows, and until when. */
export interface ReplyWindow {
  left?: number | null;
  until_ms?: number | null;
}

/** What an offer said about its contact. */
export interface About {
  queue?: string;
  channel?: string;
  class?: string;
  skills?: Record<string, number>;
  customer?: string;
  returned?: boolean;
  replies?: ReplyWindow;
  waiting_since?: number;
  waited_ms?: number;
  now?: number;
}

export interface OfferFrame extends About {
  offer: string;
  contact: string;
  conversation: string;
  deadline: number;
  now: number;
  timeout_ms: number;
}

export interface Offer extends OfferFrame {
  /** When it appeared and when it expires, by `performance.now()`. */
  seenAt: number;
  until: number;
}

export interface Invitation {
  role: string;
  by?: string;
}

export interface Hint {
  n: number;
  text?: string;
  source?: string;
  alert?: string;
}

export interface ClaimFrame {
  claim: string;
  contact: string;
  conversation: string;
  role?: string | null;
  wrap_up_until?: number | null;
  parked?: string | null;
}

export type Presence = Schemas["PresenceWord"];

export type Frame =
  | { type: "welcome"; seat: string; resume: string }
  | { type: "snapshot"; at: number; presence: Presence; reason?: string | null; offers: OfferFrame[]; claims: ClaimFrame[] }
  | ({ type: "catalogue" } & Partial<Catalogue>)
  | { type: "presence"; presence: Presence; reason?: string | null }
  | { type: "away"; away: boolean }
  | ({ type: "offered" } & OfferFrame)
  | { type: "rescinded"; offer: string; why: string }
  | ({ type: "invited"; offer: string } & Invitation)
  | ({ type: "assigned" } & ClaimFrame)
  | { type: "assignment"; conversation: string }
  | { type: "list_changed"; list: "mine" | "unassigned" }
  | { type: "wrap_up"; claim: string; until: number }
  | { type: "parked" | "resumed"; claim: string; why?: string }
  | { type: "released"; claim: string }
  | ({ type: "item"; conversation: string } & Item)
  | ({ type: "hint"; conversation: string } & Hint)
  | { type: "summary"; conversation: string; text: string }
  | ({ type: "replies"; conversation: string } & ReplyWindow)
  | { type: "typing"; conversation: string }
  | { type: "ack"; command_id: string; n?: number }
  | { type: "error"; command_id?: string; problem: Problem }
  | { type: "busy"; retry_after_ms: number }
  | { type: "replaced" | "bye" | "pong" };

/** A command without its id. */
export interface Command {
  type: string;
  claim?: string;
  text?: string;
  file?: string;
  name?: string;
  [field: string]: unknown;
}

/** A message that the node refused. */
export interface Unsent {
  id: string;
  kind: "reply" | "note";
  text: string;
  /** The problem's type. */
  why?: string;
}

/** A conversation as a list names it. Only `conversation` is needed to open it. */
export interface Listed {
  conversation: string;
  /** Decimal. */
  contact?: string;
  /** Its newest item. */
  n?: number;
  queue?: string | null;
  assignment?: Schemas["Assignment"] | null;
  /** Whether the agent may take it over from a colleague. */
  hasTeamAccess?: boolean;
  /** The customer's name, if the list knows it. */
  name?: string;
  channel?: string;
}
