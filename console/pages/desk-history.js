// Search and reading of past conversations: those that this agent handled, or all of the customer on screen.

/// <reference path="../types.d.ts" />
import { html, useEffect } from "./htm-preact.js";
import { queueName, update } from "./desk.js";
import { screen, served } from "./desk-context.js";
import { request } from "./desk-mail.js";
import { Item } from "./desk-view.js";
import { visibleName } from "./text.js";
import { clockText, dayText, t } from "./words.js";

/**
 * @typedef {Omit<import("./desk-context.js").Item, "kind" | "at"> & { item: string, at_ms: number, due_ms?: number }} Row
 * @typedef {object} Contact
 * @property {string} contact
 * @property {number} began_ms
 * @property {string | null} queue
 * @property {string | null} channel
 * @property {string | null} agent_name
 * @property {string} [sender]
 * @property {{ n: number, text: string }} [snippet]
 * @property {Row[]} [items]
 */

const SEARCH_AFTER_MS = 250;
/** The history follows the node by a moment; a list that is behind is fetched again. */
const AGAIN_AFTER_MS = 2_000;
/** The desk's kinds for the rows of the API. Other rows are not shown; an e-mail's text is a message of its own. */
const KINDS = new Map([
  ["from_customer", "customer"],
  ["from_seat", "agent"],
  ["explained", "ai"],
  ["whispered", "whisper"],
  ["left", "gone"],
  ["answered", "answer"],
]);
const SAME = ["began", "assigned", "transferred", "handed_over", "joined", "ended", "undelivered", "order_made", "tags", "call",
  "from_third_party", "to_third_party", "merged"];

/** @param {string} conversation Empty for the agent's own contacts. */
const blank = (conversation) => ({
  conversation,
  contacts: /** @type {Contact[]} */ ([]),
  next: /** @type {string | null} */ (null),
  state: "loading",
  reading: /** @type {Contact | null} */ (null),
});
let found = blank("");

/** @param {string} [conversation] Only this conversation's contacts. */
export function resetHistory(conversation = "") {
  found = blank(conversation);
  screen().picked = 0;
}

/** @param {ReturnType<typeof blank>} into @param {string | null} after */
async function load(into, after) {
  if (into !== found || screen().open !== "history") return;
  const query = Object.entries({ q: screen().search.trim(), conversation: into.conversation, after: after ?? "" });
  try {
    const page = await (await request(`contacts?${new URLSearchParams(query.filter(([, value]) => value))}`)).json();
    Object.assign(into, { contacts: [...(after ? into.contacts : []), ...page.contacts], next: page.next, state: "loaded" });
    if (!after && !page.next && !page.current) setTimeout(() => load(into, null), AGAIN_AFTER_MS);
  } catch {
    into.state = "failed";
  }
  update();
}

/** @param {Contact} contact */
function customerOf(contact) {
  const name = contact.items?.findLast((row) => row.item === "profile")?.profile?.name || contact.sender;
  return name ? visibleName(name) : t("customer-n", { contact: contact.contact });
}

/** @param {Contact} contact */
function facts({ began_ms, queue, channel, agent_name }) {
  const all = [`${dayText(began_ms)} ${clockText(began_ms)}`, queue && queueName(queue), channel, agent_name];
  return visibleName(all.filter(Boolean).join(" · "));
}

/** @param {Contact | null} contact Opens its transcript at the match; none goes back to the list. */
function read(contact) {
  found.reading = contact;
  update();
  if (!contact) document.getElementById("search")?.focus();
}

/** @returns {(() => void) | null} What Esc does while a transcript is open. */
export const leaveTranscript = () => (screen().open === "history" && found.reading ? () => read(null) : null);

/** @returns {import("./desk-context.js").Choice[]} */
export function pastContacts() {
  if (found.reading) return [];
  /** @type {import("./desk-context.js").Choice[]} */
  const rows = found.contacts.map((contact) => {
    const text = contact.snippet?.text ?? contact.items?.find((row) => row.item === "from_customer" && row.text)?.text;
    const detail = html`<small class="end soft">${facts(contact)}</small>
      <small class="preview"><bdi>${visibleName(text)}</bdi></small>`;
    const data = { "data-contact": contact.contact };
    return { text: customerOf(contact), detail, data, isUnnumbered: true, run: () => read(contact) };
  });
  const more = () => {
    if (found.state === "loading") return;
    found.state = "loading";
    load(found, found.next);
  };
  return found.next ? [...rows, { text: t("history-more"), isUnnumbered: true, run: more }] : rows;
}

/** @param {{ contact: Contact }} props */
function Transcript({ contact }) {
  useEffect(() => {
    const log = /** @type {HTMLElement | null} */ (document.getElementById("past-transcript"));
    const match = log?.querySelector(`[data-n='${contact.snippet?.n}']`);
    log?.focus();
    match?.setAttribute("data-match", "");
    match?.scrollIntoView({ block: "center" });
  }, [contact]);
  const items = (contact.items ?? []).flatMap((row) => {
    const kind = KINDS.get(row.item) ?? SAME.find((one) => one === row.item);
    return kind ? [{ ...row, kind, at: row.at_ms, due: row.due_ms, seat: row.seat && BigInt(row.seat).toString(16) }] : [];
  });
  const customer = customerOf(contact);
  return html`<div class="readers"><button class="quiet" id="history-back" onClick=${() => read(null)}>${t("back")}</button>
      <b><bdi>${customer}</bdi></b><small class="soft">${facts(contact)}</small></div>
    <ol class="log" id="past-transcript" tabindex="0" aria-label=${t("transcript")}>
      ${items.map((item) => html`<${Item} key=${item.n} item=${item} customer=${customer} />`)}</ol>`;
}

/** What the dialog has besides its search and rows. It fetches the rows. */
export function History() {
  const shown = found;
  useEffect(() => {
    const timer = setTimeout(() => load(shown, null), screen().search ? SEARCH_AFTER_MS : 0);
    return () => clearTimeout(timer);
  }, [shown]);
  if (shown.reading) return html`<${Transcript} contact=${shown.reading} />`;
  const chat = served();
  /** @param {string} id @param {string} conversation */
  const scope = (id, conversation) => html`<button class="quiet" id=${id} aria-pressed=${shown.conversation === conversation}
    onClick=${() => (resetHistory(conversation), update(), document.getElementById("search")?.focus())}>${t(id)}</button>`;
  const isEmpty = !shown.contacts.length && !shown.next;
  return html`<div class="readers">${scope("history-mine", "")}
    ${chat && !chat.ended && scope("history-customer", chat.conversation)}
    <small class="soft" id="history-state" role="status" data-state=${shown.state}>
      ${shown.state === "loaded" ? isEmpty && t("history-none") : t(`history-${shown.state}`)}</small></div>`;
}

/** The search has changed: rows of the old one must not be opened. */
export const searchHistory = () => resetHistory(found.conversation);
