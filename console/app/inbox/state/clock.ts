// Log time, carried on by the browser's monotonic clock, and a tick for the elements that show time.

import { signal } from "@preact/signals";
import { now as sessionNow } from "../../api/session";

let offsetMs: number | null = null;

/** Log time in milliseconds. Reading it redraws nothing. */
export const now = (): number => (offsetMs === null ? sessionNow() : offsetMs + performance.now());

export function setTime(at: number): void {
  offsetMs = at - performance.now();
}

/** A frame from `at` has arrived, so it is at least that late. */
export function heardTime(at: number): void {
  if (offsetMs === null || at > now()) setTime(at);
}

/** A log time by `performance.now()`. */
export const due = (at: number, from = now()): number => performance.now() + (at - from);

function ticker(everyMs: number): () => number {
  let timer: number | undefined;
  const advance = (): unknown => document.hidden || (ticks.value = ticks.peek() + 1);
  const ticks = signal(0, {
    watched() {
      timer = setInterval(advance, everyMs);
      document.addEventListener("visibilitychange", advance);
    },
    unwatched() {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", advance);
    },
  });
  return () => {
    void ticks.value;
    return now();
  };
}

/** Log time. Whatever reads it follows once a second, so read it only in a small component or a `computed`. */
export const everySecond = ticker(1_000);
/** For times that many rows show at once. */
export const everyFiveSeconds = ticker(5_000);
export const everyMinute = ticker(60_000);
