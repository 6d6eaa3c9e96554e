// Lets urgent work go before the node's frames. Drawing a transcript item by item can occupy a slow computer for half a second.

import type { Frame } from "./types";

const HOLD_MS_MAX = 700;
const HELD_MAX = 500;

/** Sees a frame before it is applied. If it returns a promise, that frame and the following ones wait for it, in order. */
type Urgent = (frame: Frame) => Promise<unknown> | undefined;

let urgent: Urgent | undefined;
let held: (() => void)[] | undefined;

/** Applies until the returned function is called. */
export function holdFramesFor(work: Urgent): () => void {
  urgent = work;
  return () => (urgent = undefined);
}

export function releaseFrames(): void {
  const waiting = held;
  held = undefined;
  waiting?.forEach((apply) => apply());
}

export function applyOrHold(frame: Frame, apply: (frame: Frame) => void): void {
  if (!held) {
    const work = urgent?.(frame);
    if (!work) return apply(frame);
    const own = (held = []);
    const release = (): unknown => held === own && releaseFrames();
    work.then(release, release);
    setTimeout(release, HOLD_MS_MAX);
  }
  if (held.push(() => apply(frame)) >= HELD_MAX) releaseFrames();
}
