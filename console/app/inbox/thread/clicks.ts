// Drops clicks that were aimed at something which has just gone.

import { frames } from "../state/store";

const DOUBLE_CLICK_MS = 300;
/** For so long after an offer has vanished, a click on the next offer or on the thread's actions was meant for it. */
const SHIFT_MS = 1_000;
/** Buttons whose first click puts something else in their place. */
const GUARDED = ".desk-bar button, .thread-actions button, .thread-footer button, #send";

/** Returns the function that stops guarding. */
export function guardClicks(): () => void {
  let shiftedAt = -SHIFT_MS;
  let last = { at: -DOUBLE_CLICK_MS, x: 0, y: 0 };
  const stopFrames = frames.on((frame) => frame.type === "rescinded" && frame.why !== "declined" && (shiftedAt = performance.now()));

  function onClick(event: MouseEvent): void {
    const button = event.detail > 0 && event.target instanceof Element && event.target.closest(":is(.desk, .desk-overlays) button");
    if (!button || !(button.matches(GUARDED) || button.closest("dialog"))) return;
    if (button.closest(".keypad")) return;
    const isOnOffer = Boolean(button.closest(".offer"));
    // The next offer moves into the place of the last, and some browsers then count clicks anew.
    const isAgain = isOnOffer && event.timeStamp - last.at < DOUBLE_CLICK_MS && event.clientX === last.x && event.clientY === last.y;
    if (isOnOffer) last = { at: event.timeStamp, x: event.clientX, y: event.clientY };
    const hasMoved = event.timeStamp - shiftedAt < SHIFT_MS && Boolean(button.closest(".offer, .thread-actions, .desk-agent"));
    if (event.detail < 2 && !isAgain && !hasMoved) return;
    event.preventDefault();
    event.stopPropagation();
  }

  addEventListener("click", onClick, true);
  return () => {
    stopFrames();
    removeEventListener("click", onClick, true);
  };
}
