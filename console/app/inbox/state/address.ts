// A conversation's address, `#/inbox/CONVERSATION`: following links to it, a reload, and the browser's Back.

import { batch } from "@preact/signals";
import { navigate, type Route, route } from "../../lib/route";
import { type Chat, sameId } from "./chat";
import { chatFor } from "./preview";
import { savedClaim } from "./saved";
import { dropIntent, hrefOfConversation, isNamedInAddress, phonePane, selected, show } from "./screen";
import { chatOfClaim, frames, hasClaim } from "./store";

function follow(conversation?: string): void {
  phonePane.value = conversation ? "thread" : "list";
  if (!conversation || isNamedInAddress(selected.peek())) return;
  dropIntent();
  show(chatFor({ conversation }));
}

/** A chat that ended before a reload cannot be read any more, and gives way to the next. */
function leaveIfHidden(chat: Chat): void {
  const stop = chat.reading.subscribe((reading) => {
    if (reading === "loading") return;
    queueMicrotask(() => stop());
    if (reading !== "hidden" || selected.peek() !== chat) return;
    show(null);
    navigate(hrefOfConversation(), "replace");
  });
}

/** Shows the chat that was on screen before a reload, if anything is left of it. */
function restore(conversation?: string): void {
  const claim = savedClaim();
  const chat = chatOfClaim(claim);
  if (chat && (hasClaim(chat) || chat.hasLeftovers.peek()) && (!conversation || sameId(conversation, chat.conversation))) show(chat);
  follow(conversation);
  const shown = selected.peek();
  if (claim && shown?.phase.peek() === "preview") leaveIfHidden(shown);
}

const isInbox = ({ section }: Route): boolean => section === "inbox" || section === "";
const named = (at: Route): string | undefined => (isInbox(at) && /^[0-9a-f]{1,32}$/.test(at.parts[0] ?? "") ? at.parts[0] : undefined);

/** Returns the function that stops following the address. */
export function startAddress(): () => void {
  let hasBegun = false;
  // Within the first snapshot, before the screen is tidied and saved.
  const stopFrames = frames.on((frame) => {
    if (frame.type !== "snapshot" || hasBegun) return;
    hasBegun = true;
    restore(named(route.peek()));
  });
  const stopRoute = route.subscribe((at) => hasBegun && isInbox(at) && batch(() => follow(named(at))));
  return () => {
    stopFrames();
    stopRoute();
  };
}
