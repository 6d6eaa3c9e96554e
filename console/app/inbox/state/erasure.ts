// Takes an erased customer's words and name off the desk. The node says so by the reason with which it ends their contact.

import { type Chat, sameId } from "./chat";
import { abouts, chats, forgetName } from "./store";
import type { Item } from "./types";

const isErasure = (item?: Item): boolean => item?.kind === "ended" && item.reason === "erased";
const hasBody = (item: Item): boolean => Boolean(item.text || item.file || item.profile || item.tags || item.task);

/** Whether its last contact was ended by an erasure. */
export const isErased = (chat: Chat): boolean => isErasure(chat.items.value.findLast(({ kind }) => kind === "ended" || kind === "began"));

const blank = (item: Item): Item => ({ ...item, text: undefined, file: undefined, profile: undefined, tags: undefined, task: undefined, erased: true });

/** Call it with the items that have just come. What the agent has typed stays. */
export function applyErasure(conversation: string, added: Item[]): void {
  const end = added.findLast(isErasure);
  if (!end) return;
  const isGone = (item: Item): boolean => item.n < end.n && hasBody(item);
  for (const chat of chats.peek().filter((one) => sameId(one.conversation, conversation) && one.items.peek().some(isGone))) {
    const listed = chat.listed.peek();
    chat.items.value = chat.items.peek().map((item) => (isGone(item) ? blank(item) : item));
    chat.hint.value = chat.summary.value = null;
    chat.listed.value = listed && { ...listed, name: undefined };
    abouts.value = new Map([...abouts.peek()].filter(([contact]) => contact !== chat.contact));
    forgetName(conversation);
  }
}
