// The desk's token: where it comes from, and the way to the sign-in page.

const TOKEN = "tidegate.desk.token";
/** Set when the token came from a password, and may be ended. A link's token must outlast signing out. */
const SESSION = "tidegate.desk.session";
const SIGN_OUT_MS = 3_000;

/** @param {string} token @param {boolean} [isSession] */
export function keepToken(token, isSession = false) {
  sessionStorage.setItem(TOKEN, token);
  sessionStorage.setItem(SESSION, isSession ? "1" : "");
}

/** @returns {{ token: string | null, isLink: boolean }} The token, and whether the address has just given it as a plain link. */
export function firstToken() {
  const given = new URLSearchParams(location.hash.slice(1));
  const token = given.get("token");
  if (token) {
    // At once: an address is copied, logged and looked at over shoulders.
    history.replaceState(null, "", location.pathname + location.search);
    keepToken(token, given.get("session") === "1");
  }
  return { token: sessionStorage.getItem(TOKEN), isLink: Boolean(token) && !sessionStorage.getItem(SESSION) };
}

export const signInAddress = () => `../sign-in/${location.search}`;

/** Drafts stay in the tab, for when the same agent signs in again. */
export function toSignIn() {
  sessionStorage.removeItem(TOKEN);
  location.replace(signInAddress());
}

/** Forgets all that the tab holds of the agent, and ends a password session at the node. */
export async function endSession() {
  const [token, isSession] = [sessionStorage.getItem(TOKEN), sessionStorage.getItem(SESSION)];
  if (isSession) {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const options = { method: "POST", headers, body: "{}", keepalive: true, signal: AbortSignal.timeout(SIGN_OUT_MS) };
    // Without a connection, forgetting the token is all that can be done.
    await fetch(new URL("../v1/auth/sign-out", location.href), options).catch(() => {});
  }
  for (const key of Object.keys(sessionStorage)) if (key.startsWith("tidegate.desk")) sessionStorage.removeItem(key);
  toSignIn();
}
