// Quick replies: the team's shared ones and the agent's own, with search and variables.
//
// A variable without a value stays in the text as it was written, and the desk warns before it is sent.

/// <reference path="../types.d.ts" />
import { html } from "./htm-preact.js";
import { act, update } from "./desk.js";
import { desk, served } from "./desk-context.js";
import { profileOf } from "./desk-customer.js";
import { request } from "./desk-mail.js";
import { ownKey } from "./desk-session.js";
import { visible, visibleName } from "./text.js";
import { store, stored, t } from "./words.js";

/** @typedef {{ id?: string, title?: string, text: string }} Reply */

const VARIABLE = /\{\{\s*([^{}\s][^{}\n]{0,63}?)\s*\}\}/g;
const OWN_MAX = 20;
const ROWS_MAX = 100;

/** @type {Reply[]} */
let shared = [];

/** Fetches the shared replies. If that fails, those from before stay. */
export async function loadReplies() {
  shared = await request("replies").then(async (response) => (await response.json()).replies).catch(() => shared);
  update();
}

/** @returns {string[]} */
const ownReplies = () => JSON.parse(stored(ownKey("canned")) ?? "[]");

/** @param {string} text Becomes one of the agent's own replies, in this browser. */
export const keepReply = (text) => store(ownKey("canned"), JSON.stringify([...new Set([...ownReplies(), text])].slice(-OWN_MAX)));

/** @param {string} text @returns {string} The text with the values of the chat on screen. Values are not expanded again. */
function filled(text) {
  const chat = served();
  if (!chat) return text;
  const { name, email, attributes } = profileOf(chat);
  // A visitor chooses the attributes, and must not be able to name the agent.
  const values = new Map([...Object.entries(attributes), ["customer", name], ["agent", desk().catalogue.agent]]);
  if (email) values.set("email", email);
  return text.replace(VARIABLE, (written, key) => visible(values.get(key)) || written);
}

/** @param {HTMLTextAreaElement} field @returns {string | undefined} Its first variable without a value, which is now selected. */
export function selectUnfilled(field) {
  const [found] = field.value.matchAll(VARIABLE);
  if (found) field.setSelectionRange(found.index, found.index + found[0].length);
  return found?.[0];
}

/** @param {string} search @returns {import("./desk-context.js").Choice[]} Replies that have every word, title matches first. */
export function replies(search) {
  // The built-in ones serve until the team has its own.
  /** @type {Reply[]} */
  const common = shared.length ? shared : [1, 2, 3, 4, 5].map((n) => ({ text: t(`canned-${n}`) }));
  const words = search.toLowerCase().split(/\s+/);
  /** @param {(string | undefined)[]} texts */
  const has = (...texts) => words.every((word) => texts.join(" ").toLowerCase().includes(word));
  /** @type {Reply[]} */
  const all = [...common, ...ownReplies().map((text) => ({ text }))];
  const found = all.filter((reply) => has(reply.id, reply.title, reply.text));
  found.sort((a, b) => Number(has(b.id, b.title)) - Number(has(a.id, a.title)));
  return found.slice(0, ROWS_MAX).map((reply) => ({
    text: visibleName(reply.title || filled(reply.text)),
    detail: reply.title && html`<small class="preview"><bdi>${visibleName(filled(reply.text))}</bdi></small>`,
    data: reply.id ? { "data-reply": reply.id } : undefined,
    run: () => act.insert(filled(reply.text)),
  }));
}
