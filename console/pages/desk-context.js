// The desk's shared types, and the context of its drafts that a reload must keep: the chat on screen, and what offers said.
//
// The node says an offer's details only once. They are kept in the tab's storage, for this agent only.

import { current, seat, ui, update } from "./desk.js";
import { leftovers } from "./desk-drafts.js";

const KEPT = "tidegate.desk.context";

/**
 * @typedef {{ name: string, email: string, attributes: Record<string, string> }} Profile
 * @typedef {{ file: string, name: string, media_type: string, bytes: number }} Attachment
 * @typedef {object} Item
 * @property {string} kind
 * @property {number} n
 * @property {number} at
 * @property {string} [seat]
 * @property {boolean} [ai]
 * @property {string} [text]
 * @property {Profile} [profile]
 * @property {{ reference: string | null, attributes: Record<string, unknown> }} [task]
 * @property {string[]} [tags]
 * @typedef {object} Extras
 * @property {Item[]} items
 * @property {number} n
 * @property {boolean} [ended]
 * @property {{ tags: string[], n: number }} [tagging] Tags that are shown until item `n` has come.
 * @typedef {Omit<import("./desk-drafts.js").Chat, "items"> & Extras} Chat
 * @typedef {object} Choice A row of a dialog.
 * @property {string} text
 * @property {() => unknown} run
 * @property {string} [group] Its heading.
 * @property {unknown} [detail]
 * @property {Record<string, string>} [data] Attributes of its button.
 * @property {boolean} [isUnnumbered] No number key chooses it.
 * @typedef {object} Seat
 * @property {() => number} now Log time.
 * @property {string} seat
 * @property {{ agent: string }} catalogue
 * @property {Map<string, object>} told What offers said, by contact.
 * @property {Map<string, object>} roles Invitations, by offer.
 * @property {Map<string, { contact: string }>} offers
 * @property {() => Chat[]} all
 * @property {(chat: Chat) => { customer?: string }} about
 * @property {() => void} save
 */

/** The signed-in seat. Nothing is drawn without one. */
export const desk = () => /** @type {Seat} */ (/** @type {unknown} */ (seat));
/** @returns {{ open: string | null, search: string, picked: number, details: boolean }} */
export const screen = () => ui;
/** @returns {Chat | null} The chat on screen. */
export const served = () => current();

export function saveDesk() {
  desk().save();
  update();
}

let written = "";

export function saveContext() {
  const { seat, told, roles, offers, all } = desk();
  const contacts = [...all(), ...offers.values()].map((one) => one.contact);
  const text = JSON.stringify({
    seat,
    shown: served()?.claim,
    told: [...told].filter(([contact]) => contacts.includes(contact)),
    roles: [...roles].filter(([offer]) => offers.has(offer)),
  });
  if (text !== written) sessionStorage.setItem(KEPT, (written = text));
}

/** Call it after the first snapshot. @returns {Chat | undefined} The chat that was on screen, if anything is left of it. */
export function restoreContext() {
  const { seat, told, roles, all } = desk();
  const kept = JSON.parse(sessionStorage.getItem(KEPT) ?? "null");
  if (kept?.seat !== seat) return undefined;
  for (const [contact, offer] of kept.told) told.set(contact, { ...offer, ...told.get(contact) });
  for (const [offer, invitation] of kept.roles) roles.set(offer, invitation);
  return all().find((chat) => chat.claim === kept.shown && (!chat.ended || leftovers(chat).length));
}
