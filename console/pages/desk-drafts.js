// What an agent has typed and not sent: kept per chat, past the chat's end and over a reload.
//
// A reply and an internal message are separate drafts, so switching between them never hands one to the other's reader.

const KEPT = "tidegate.desk.drafts";

/**
 * @typedef {object} Chat
 * @property {string} claim
 * @property {string} [contact]
 * @property {string} conversation
 * @property {{ reply: string, note: string }} drafts
 * @property {string[]} unsent Messages that the node refused.
 * @property {boolean} [internal] Whether the agent writes to colleagues. Undefined until the agent has chosen.
 * @property {string} [handover] The note for a transfer or an invitation.
 * @property {string | null} [role] Set when the chat is another agent's.
 * @property {number} [arrivedAt] When the customer's last message came, by `performance.now()`.
 * @property {{ kind: string, seat?: string, role?: string, ai?: boolean }[]} items
 */

/** @param {Chat} chat @returns {string} The draft in the text field. */
export const draft = (chat) => chat.drafts[chat.internal ? "note" : "reply"];

/** @param {Chat} chat @param {string} text */
export function setDraft(chat, text) {
  chat.drafts[chat.internal ? "note" : "reply"] = text;
}

/** @param {Chat} chat @returns {string[]} Everything typed that nobody has received. */
export const leftovers = (chat) => [...chat.unsent, chat.drafts.reply, chat.drafts.note].filter((text) => text.trim());

/** @param {string | null} [role] @returns {boolean} Whether the role can write only to agents. */
export const advises = (role) => role === "consult" || role === "whisper";

/** @param {Chat} chat @returns {boolean} Whether a colleague whom the customer cannot see is advising. */
export function inConsult(chat) {
  const advisers = new Set();
  for (const item of chat.items) {
    if (item.kind === "joined" && advises(item.role)) advisers.add(item.seat);
    else if (item.kind === "gone") advisers.delete(item.seat);
    else if (item.kind === "began") advisers.clear();
  }
  return advisers.size > 0;
}

/** @param {string} seat @param {Chat[]} chats */
export function saveDrafts(seat, chats) {
  const kept = chats.filter((chat) => chat.internal !== undefined || chat.handover || leftovers(chat).length);
  /** @param {Chat} chat */
  const fields = ({ claim, contact, conversation, drafts, unsent, internal, handover }) =>
    ({ claim, contact, conversation, drafts, unsent, internal, handover });
  sessionStorage.setItem(KEPT, JSON.stringify({ seat, chats: kept.map(fields) }));
}

/** @param {string} seat @returns {Partial<Chat>[]} This agent's drafts; never those of whoever used the tab before. */
export function savedDrafts(seat) {
  const kept = JSON.parse(sessionStorage.getItem(KEPT) ?? "null");
  return kept?.seat === seat ? kept.chats : [];
}
