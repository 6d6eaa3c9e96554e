// The customer's session, and the API client that uses its token.

import { anonymous, ApiError, client } from "../api/client";
import type { HelloFailure } from "../lib/link";
import { adoptAnonymousChat, anonymousSaved, choose, others } from "./identity";
import { inbox, site } from "./site";
import { conversation, newest, saved } from "./state";

/** A token is renewed once this share of its life has passed. */
const RENEW_AT = 0.8;

export const session: { token?: string; renewAt: number; name?: string } = { renewAt: 0 };

export const web = client(() => session.token, (refused) => refused === session.token && forgetToken());
export const problemType = (error: unknown): string | undefined => (error instanceof ApiError ? error.problem.type : undefined);
export const hasFreshToken = (): boolean => !!session.token && performance.now() < session.renewAt;

export function forgetToken(): void {
  session.renewAt = 0;
}

/** Rejects with a `HelloFailure`, or with an `ApiError` without a connection. */
export async function openSession(): Promise<void> {
  const { identity } = site.peek().visitor;
  const visitor = anonymousSaved.get("visitor") ?? undefined;
  // A reload keeps a signed-in customer's conversation on screen.
  const who = identity ? { identity, from_visitor: visitor, conversation: conversation.peek() ?? saved.get("conversation") } : { visitor };
  const { data, response } = await anonymous.POST("/v1/web/sessions", { body: { inbox, name: session.name, ...who } });
  if ([429, 503].includes(response.status)) throw { state: "busy", after: Number(response.headers.get("retry-after")) * 1000 } satisfies HelloFailure;
  if (!data) throw { final: response.status < 500 } satisfies HelloFailure;
  if (data.visitor) saved.set("visitor", data.visitor);
  if (identity) {
    choose(data.conversation);
    others.value = data.others ?? [];
    if (data.kept) adoptAnonymousChat();
  }
  if (newest.peek() && conversation.peek() !== data.conversation) {
    // The visitor has signed in elsewhere, or has a newer chat: nothing of this one may stay on the page.
    location.reload();
    return new Promise(() => {});
  }
  conversation.value = data.conversation;
  Object.assign(session, { token: data.token, renewAt: performance.now() + data.expires_in_s * 1000 * RENEW_AT });
}

/** For a request beside the connection, which may have outlived its token. */
export const renewSession = async (): Promise<void> => (hasFreshToken() ? undefined : openSession().catch(() => {}));
