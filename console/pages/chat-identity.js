// The chat of a signed-in customer: what the browser stores follows them, and they can switch to their other conversations.
// The chat page loads it only with a signed identity.

import { html } from "./htm-preact.js";
import { clockText, dayText, store, stored, t } from "./words.js";

/** @typedef {{ conversation: string, open: boolean, at: number, reply_n: number }} Other */
/**
 * @typedef {object} Page
 * @property {{ conversation?: string, n: number, told?: number, outbox: { failed?: string }[] }} state
 * @property {string} mine The prefix of the customer's storage keys.
 * @property {(identity?: string) => string} keyOf
 * @property {(path: string) => URL} api
 * @property {(url: URL) => Promise<{ others?: Other[] }>} get
 * @property {() => void} recall
 * @property {() => void} update
 */

const LIST_EVERY_MS = 10_000;
/** @type {Other[]} */
let others = [];
/** @type {ReturnType<typeof setInterval> | undefined} */
let timer;

/** Whom an identity names, as part of a storage key; the node checks the signature. @param {string} token */
export function subject(token) {
  try {
    return encodeURIComponent(JSON.parse(atob(token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/"))).sub);
  } catch {
    return "";
  }
}

/** What a verified session asks for. A reload keeps the conversation on screen. @param {Page} page @param {string} [visitor] */
export const wanted = ({ state, mine }, visitor) => ({ from_visitor: visitor, conversation: state.conversation ?? stored(`${mine}.conversation`) });

/** @param {string} mine @param {string} conversation */
function remember(mine, conversation) {
  // These count the items of one conversation.
  if ((stored(`${mine}.conversation`) ?? conversation) !== conversation) {
    for (const mark of ["rung", "active", "profile"]) store(`${mine}.${mark}`, null);
    store(`${mine}.seen`, stored(`${mine}.read.${conversation}`));
  }
  store(`${mine}.conversation`, conversation);
}

/**
 * Takes note of a verified session. If the visitor keeps their chat, its draft and unsent messages become theirs, and the next
 * anonymous visitor starts afresh.
 * @param {Page} page
 * @param {{ conversation: string, kept?: boolean, others?: Other[] }} session
 */
export function signedIn(page, session) {
  const [mine, anonymous] = [page.mine, page.keyOf()];
  remember(mine, session.conversation);
  others = session.others ?? [];
  timer ??= setInterval(async () => {
    if (document.hidden || !others.length) return;
    others = (await page.get(page.api("conversations"))).others ?? others;
    page.update();
  }, LIST_EVERY_MS);
  if (!session.kept) return;
  const prefix = `tidegate.${anonymous}.`;
  for (const key of Object.keys(localStorage).filter((one) => one.startsWith(prefix)).map((one) => one.slice(prefix.length))) {
    if (key.includes(".") && !key.startsWith("out.")) continue;
    // Anybody may have typed that address, so the user gives their own, and the profile is sent again.
    if (!["visitor", "email", "profile"].includes(key)) store(`${mine}.${key}`, stored(`${anonymous}.${key}`));
    store(`${anonymous}.${key}`, null);
  }
  const field = document.getElementById("field");
  if (field instanceof HTMLTextAreaElement) field.value ||= stored(`${mine}.draft`) ?? "";
  page.recall();
}

/** @param {string} mine @param {Other} other */
const isUnread = (mine, other) => other.reply_n > Number(stored(`${mine}.read.${other.conversation}`));

/** How many other conversations have a new reply, and whether one is open. @param {string} mine */
export const elsewhere = (mine) => ({ unread: others.filter((one) => isUnread(mine, one)).length, isOpen: others.some((one) => one.open) });

/** Remembers how far the customer has seen this conversation. @param {Page} page */
export function read({ state, mine }) {
  const key = `${mine}.read.${state.conversation}`;
  if (state.n > Number(stored(key))) store(key, `${state.n}`);
}

/** The switch to the other conversations. It waits for unsent messages, which belong to this one. @param {Page} page */
export function switcher({ state, mine }) {
  if (!others.length) return null;
  const news = html` · <b>${t("new-reply")}</b>`;
  /** @param {Other} other */
  const row = (other) => html`<button class="plain" key=${other.conversation} data-conversation=${other.conversation} style=${{ display: "block" }}
    disabled=${state.outbox.some((entry) => !entry.failed)} onClick=${() => (remember(mine, other.conversation), location.reload())}>
    ${dayText(other.at)} ${clockText(other.at)}${isUnread(mine, other) && news}</button>`;
  const style = { flex: "none", padding: ".4rem 1rem", maxHeight: "30%", overflowY: "auto", borderBottom: "1px solid var(--line)" };
  return html`<details id="others" style=${style}><summary>${t("others")} (${others.length})${elsewhere(mine).unread > 0 && news}</summary>
    ${others.map(row)}</details>`;
}
