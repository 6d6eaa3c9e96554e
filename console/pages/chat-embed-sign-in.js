// What the browser stores of a chat follows a visitor who signs in. The chat page loads it only with a signed identity.

import { store, stored } from "./words.js";

/**
 * Takes note of a verified session. If the visitor keeps their chat, its draft and unsent messages become theirs, and the next
 * anonymous visitor starts afresh.
 * @param {{ conversation: string, kept?: boolean }} session
 * @param {string} mine The prefix of the customer's storage keys.
 * @param {string} anonymous The same of the anonymous visitor's.
 */
export function signedIn({ conversation, kept }, mine, anonymous) {
  // These count the items of one conversation.
  if ((stored(`${mine}.conversation`) ?? conversation) !== conversation) {
    for (const mark of ["seen", "rung", "active", "profile"]) store(`${mine}.${mark}`, null);
  }
  store(`${mine}.conversation`, conversation);
  if (!kept) return;
  const prefix = `tidegate.${anonymous}.`;
  for (const key of Object.keys(localStorage).filter((one) => one.startsWith(prefix)).map((one) => one.slice(prefix.length))) {
    if (key.includes(".") && !key.startsWith("out.")) continue;
    if (key !== "visitor") store(`${mine}.${key}`, stored(`${anonymous}.${key}`));
    store(`${anonymous}.${key}`, null);
  }
  const field = document.getElementById("field");
  if (field instanceof HTMLTextAreaElement) field.value ||= stored(`${mine}.draft`) ?? "";
}
