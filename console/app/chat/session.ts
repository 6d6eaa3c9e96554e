// The customer's session, and the API client that uses its token.

import { anonymous, ApiError, client, type Schemas } from "../api/client";
import type { HelloFailure } from "../lib/link";
import { type Stage, stageOf } from "./contact";
import { adoptAnonymousChat, anonymousSaved, choose, forgetProposals, others, proposedVisitor, proposeVisitor } from "./identity";
import { inbox, site } from "./site";
import { conversation, items, newest, saved } from "./state";
import { leaveLine } from "./waiting-line";

/** A token is renewed once this share of its life has passed. */
const RENEW_AT = 0.8;
/** A refused customer may open a contact on another device meanwhile. Every so many attempts let the node look for it. */
const LOOK_EVERY = 4;
/** For the same reason, they leave the waiting line for one attempt after this long. */
const LOOK_AFTER_MS = 60_000;

/** Since the last session. */
let refusals = 0;
let refusedAt = 0;
/** The visitor that the browser had stored when this tab last asked for a session. */
let visitorAtRequest: string | undefined;

export const session: { token?: string; renewAt: number; name?: string } = { renewAt: 0 };

export const web = client(() => session.token, (refused) => refused === session.token && forgetToken());
export const problemType = (error: unknown): string | undefined => (error instanceof ApiError ? error.problem.type : undefined);
export const hasFreshToken = (): boolean => !!session.token && performance.now() < session.renewAt;

export function forgetToken(): void {
  session.renewAt = 0;
}

export type OpenedSession = Schemas["OpenSessionResponse"];

/** Who asks for a session. */
export function credentials(): Omit<Schemas["OpenSession"], "inbox"> {
  const { identity } = site.peek().visitor;
  const visitor = anonymousSaved.get("visitor") ?? undefined;
  visitorAtRequest = visitor;
  if (!identity) return { name: session.name, visitor: visitor ?? proposedVisitor() };
  // A reload keeps a signed-in customer's conversation on screen.
  return { name: session.name, identity, from_visitor: visitor, conversation: knownConversation() };
}

const knownConversation = (): string | undefined => conversation.peek() ?? saved.get("conversation") ?? undefined;

/** The socket's query. By it an overloaded node refuses at once, unless the customer is admitted or may have an open contact. */
export function socketQuery(): URLSearchParams {
  const { identity } = site.peek().visitor;
  const unsigned = conversation.peek() ?? (anonymousSaved.get("visitor") && (knownConversation() ?? "any"));
  const signedIn = refusals % LOOK_EVERY ? knownConversation() : "any";
  const resume = hasFreshToken() ? "any" : identity ? signedIn : unsigned;
  return new URLSearchParams({ inbox, ...(resume && { resume }) });
}

/** Lets the next page know whether there is a contact to go back to. */
export function rememberStage(stage: Stage): void {
  saved.set("ended", stage === "ended" ? "yes" : null);
}

/** Whether the customer is admitted, or may have an open contact. */
export function maySkipLine(): boolean {
  if (hasFreshToken() || !["none", "ended"].includes(stageOf(items.peek()))) return true;
  if (!site.peek().visitor.identity && !socketQuery().has("resume")) return false;
  if (performance.now() - refusedAt <= LOOK_AFTER_MS) return !refusals && !saved.get("ended");
  refusals = 0;
  return true;
}

/** What a refused session means for the connection. */
export function failureOf(status: number, after?: number): HelloFailure {
  if (status === 503) {
    refusals += 1;
    refusedAt = performance.now();
  }
  if (![429, 503].includes(status)) return { final: status < 500 };
  proposeVisitor();
  return { state: "busy", after };
}

/** False if the session is of another conversation. The page then loads again. */
export function takeSession(opened: OpenedSession): boolean {
  refusals = 0;
  leaveLine();
  if (opened.visitor) {
    const stored = saved.get("visitor");
    if (stored && stored !== visitorAtRequest && stored !== opened.visitor) {
      // Another tab got a visitor meanwhile, whose chat would be lost if this one replaced it.
      location.reload();
      return false;
    }
    saved.set("visitor", opened.visitor);
    choose(opened.conversation);
    forgetProposals();
  } else {
    choose(opened.conversation);
    others.value = opened.others ?? [];
    if (opened.kept) adoptAnonymousChat();
  }
  if (newest.peek() && conversation.peek() !== opened.conversation) {
    // The visitor has signed in elsewhere, or has a newer chat: nothing of this one may stay on the page.
    location.reload();
    return false;
  }
  conversation.value = opened.conversation;
  Object.assign(session, { token: opened.token, renewAt: performance.now() + opened.expires_in_s * 1000 * RENEW_AT });
  return true;
}

/** Opens a session without the socket. Rejects with a `HelloFailure`, or with an `ApiError` without a connection. */
export async function openSession(): Promise<void> {
  const { data, response } = await anonymous.POST("/v1/web/sessions", { body: { inbox, ...credentials() } });
  if (!data) throw failureOf(response.status, Number(response.headers.get("retry-after")) * 1000);
  if (!takeSession(data)) return new Promise(() => {});
}

/** For a request beside the connection, which may have outlived its token. */
export const renewSession = async (): Promise<void> => (hasFreshToken() ? undefined : openSession().catch(() => {}));
