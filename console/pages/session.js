// Renews a person's session for as long as the page is open, and knows whether its sign-in has other tenants or roles.

const LOOK_MS = 1_000;
const RETRY_MS = 5_000;
/** The page's clock stands still while the computer sleeps, so a long session is renewed well before half of it has passed. */
const RENEW_MS_MAX = 600_000;

/** Where the sign-in page keeps, for this tab, what it needs to switch. */
export const SWITCHING = "tidegate.switching";

/** The page on which to choose another tenant or role; null if there is nothing to choose. */
export function switchAddress() {
  try {
    return sessionStorage.getItem(SWITCHING) && `../sign-in/${location.search}#switch`;
  } catch {
    return null;
  }
}

/**
 * Renews at once, and then each time half of the session's life has passed.
 * @param {string} token
 * @param {(token: string) => void} renewed
 */
export function keepSession(token, renewed) {
  let due = 0;
  async function look() {
    if (performance.now() < due) return;
    due = performance.now() + RETRY_MS;
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const answer = await fetch(new URL("../v1/auth/renew", location.href), { method: "POST", headers, body: "{}" }).catch(() => null);
    if (answer?.status === 401) return clearInterval(timer);
    const session = answer?.ok && (await answer.json().catch(() => null));
    if (!session) return;
    if (!session.expires_in_s) return clearInterval(timer);
    due = performance.now() + Math.min(session.expires_in_s * 500, RENEW_MS_MAX);
    renewed((token = session.token));
  }
  const timer = setInterval(look, LOOK_MS);
  look();
}
