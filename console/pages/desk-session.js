// The desk's token: where it comes from, whose it is, and the way to the sign-in page.

import { keepSession } from "./session.js";
import { store, stored } from "./words.js";

const TOKEN = "tidegate.desk.token";
/** Set when the token came from a password, and may be ended. A link's token must outlast signing out. */
const SESSION = "tidegate.desk.session";
/** The agent to whom the tab's drafts belong. */
const PERSON = "tidegate.desk.person";
/** Set from when the tab gets a token until its holder is known. */
const IS_NEW = "tidegate.desk.new";
const IDENTIFY_MS = 10_000;
const SIGN_OUT_MS = 3_000;

/** @param {string} token @param {boolean} [isSession] */
export function keepToken(token, isSession = false) {
  sessionStorage.setItem(TOKEN, token);
  sessionStorage.setItem(SESSION, isSession ? "1" : "");
  sessionStorage.setItem(IS_NEW, "1");
}

/** @param {string[]} [kept] */
function forgetAgent(kept = []) {
  for (const key of Object.keys(sessionStorage)) {
    if (key.startsWith("tidegate.desk") && !kept.includes(key)) sessionStorage.removeItem(key);
  }
}

/** Asks whose a new token is, and drops what anybody else left in the tab. Rejects if the node cannot say. @param {string} token */
export async function identify(token) {
  const [isNew, before] = [sessionStorage.getItem(IS_NEW), sessionStorage.getItem(PERSON)];
  if (!isNew && before !== null) return;
  const options = { headers: { authorization: `Bearer ${token}` }, signal: AbortSignal.timeout(IDENTIFY_MS) };
  const answer = await fetch(new URL("../v1/auth/me", location.href), options);
  if (answer.status === 429 || answer.status >= 500) throw new Error(String(answer.status));
  // The socket will say what is wrong with a token that is refused.
  if (answer.status === 401) return;
  const person = (answer.ok && (await answer.json()).person) || "";
  if (isNew && (!person || person !== before)) forgetAgent([TOKEN, SESSION]);
  sessionStorage.setItem(PERSON, person);
  sessionStorage.removeItem(IS_NEW);
}

/** The name under which this browser stores something for the signed-in agent alone. @param {string} name */
export function ownKey(name) {
  const own = `desk.${name}.${sessionStorage.getItem(PERSON)}`;
  // What an older release stored for nobody in particular goes to the first agent who looks.
  const unowned = stored(`desk.${name}`);
  if (unowned !== null && stored(own) === null) store(own, unowned);
  store(`desk.${name}`, null);
  return own;
}

/** Renews the tab's token, if it is a session's. @param {string} token @param {(token: string) => void} renewed */
export function renewToken(token, renewed) {
  keepSession(token, (next) => {
    if (!sessionStorage.getItem(TOKEN)) return;
    sessionStorage.setItem(TOKEN, next);
    renewed(next);
  });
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

/** Drafts stay in the tab, for when the same agent signs in again. @param {boolean} [wasRefused] The page then says so. */
export function toSignIn(wasRefused = false) {
  sessionStorage.removeItem(TOKEN);
  location.replace(signInAddress() + (wasRefused ? "#ended" : ""));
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
  forgetAgent();
  toSignIn();
}
