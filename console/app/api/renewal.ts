// Keeps a session alive while a page is open.
//
// Tabs need not take turns: renewing never ends an older token early.

import { type ReadonlySignal, signal } from "@preact/signals";
import { ApiError, client, ok } from "./client";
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
