// Drops clicks that were aimed at something which has just gone.

import { isPhone } from "../state/screen";
import { frames, offers } from "../state/store";

/** A click or an Enter that was meant for something else must not answer an offer that has just slid under it. */
export const OFFER_SETTLES_MS = 400;
const DOUBLE_CLICK_MS = 300;
/** For so long after an offer has vanished, a click on the next offer or on End below it was meant for it. */
const SHIFT_MS = 1_000;
/** Buttons whose first click puts something else in their place. */
const GUARDED = ".desk-bar button, .thread-actions button, .thread-footer button, .phone-campaign button, #send";

/** Returns the function that stops guarding. */
export function guardClicks(): () => void {
  let shiftedAt = -SHIFT_MS;
  let last = { at: -DOUBLE_CLICK_MS, x: 0, y: 0 };
  const stopFrames = frames.on((frame) => frame.type === "rescinded" && frame.why !== "declined" && (shiftedAt = performance.now()));

  function onClick(event: MouseEvent): void {
    const button = event.detail > 0 && event.target instanceof Element && event.target.closest(":is(.desk, .desk-overlays) button");
    if (!button || !(button.matches(GUARDED) || button.closest("dialog"))) return;
    if (button.closest(".keypad, .offers-total")) return;
    const isOnOffer = Boolean(button.closest(".offer"));
    // The next offer moves into the place of the last, and some browsers then count clicks anew.
    const isAgain = isOnOffer && event.timeStamp - last.at < DOUBLE_CLICK_MS && event.clientX === last.x && event.clientY === last.y;
    if (isOnOffer) last = { at: event.timeStamp, x: event.clientX, y: event.clientY };
    const hasMoved = event.timeStamp - shiftedAt < SHIFT_MS && Boolean(button.closest(isPhone.peek() ? ".desk-bar, #end" : ".offer, #end"));
    // On a phone, offers take the place of the presence buttons.
    const isFresh = isOnOffer && isPhone.peek() && performance.now() - (offers.peek()[0]?.seenAt ?? 0) < OFFER_SETTLES_MS;
    if (event.detail < 2 && !isAgain && !hasMoved && !isFresh) return;
    event.preventDefault();
    event.stopPropagation();
  }

  addEventListener("click", onClick, true);
  return () => {
    stopFrames();
    removeEventListener("click", onClick, true);
  };
}
