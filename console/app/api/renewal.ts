// Checks, renews and ends sessions.
//
// Tabs need not take turns: renewing never ends an older token early.

import { type ReadonlySignal, signal } from "@preact/signals";
import { ApiError, client, ok, type Schemas } from "./client";
import { savedSignIn, watchOtherTabs } from "./saved";

const LOOK_MS = 1_000;
const RETRY_MS = 5_000;
const RENEW_MS_MAX = 600_000;

export const isRefusal = (error: unknown): boolean => error instanceof ApiError && error.problem.status === 401;

/** Calls `renew` at once, and again after half of the seconds that it returns. Without a number, it stops. Returns a way to stop. */
export function keepRenewing(renew: () => Promise<number | null | undefined>, firstAfterMs = 0): () => void {
  let [askedAt, waitMs] = [Date.now(), firstAfterMs];
  const stop = (): void => clearInterval(timer);
  async function look(): Promise<void> {
    // The wall clock runs on while the computer sleeps, but it may also be set back.
    if (Math.abs(Date.now() - askedAt) < waitMs) return;
    [askedAt, waitMs] = [Date.now(), RETRY_MS];
    try {
      const lifeS = await renew();
      if (lifeS) waitMs = Math.min(lifeS * 500, RENEW_MS_MAX);
      else stop();
    } catch {
      // Tried again shortly. Whoever holds the token notices if it has ended.
    }
  }
  const timer = setInterval(look, LOOK_MS);
  look();
  return stop;
}

/** How long the node may take to say whose a token is. */
const IDENTIFY_MS = 10_000;
const SIGN_OUT_MS = 3_000;

/** The holder of a token, or null if the node refuses it. Rejects if the node cannot say. */
export const holderOf = (token: string): Promise<Schemas["Me"] | null> =>
  ok(client(() => token).GET("/v1/auth/me", { signal: AbortSignal.timeout(IDENTIFY_MS) })).catch((error) => (isRefusal(error) ? null : Promise.reject(error)));

/** Ends a session at the node. Without a connection, forgetting its token is all that can be done. */
export const endSession = (token: string): Promise<unknown> =>
  client(() => token).POST("/v1/auth/sign-out", { body: {}, keepalive: true, signal: AbortSignal.timeout(SIGN_OUT_MS) }).catch(() => {});

export const renewSession = (token: string) => ok(client(() => token).POST("/v1/auth/renew", { body: {} }));

/** For the wallboard: the token of whoever is signed in to supervise. It is kept alive, and becomes null when they sign out. */
export function signedInStaffToken(): ReadonlySignal<string | null> {
  const saved = savedSignIn();
  const token = signal(saved?.staff ?? null);
  if (!saved) return token;
  watchOtherTabs(saved, { signedOut: () => (token.value = null), switched: () => location.reload() });
  keepRenewing(async () => {
    const current = token.peek();
    return current ? (await renewSession(current).catch((error) => (isRefusal(error) ? null : Promise.reject(error))))?.expires_in_s : null;
  });
  return token;
}
