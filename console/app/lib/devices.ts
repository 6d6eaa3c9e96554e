// The microphone, speaker and ringer chosen in this browser. While one is unplugged, the system's default stands in.
// Every sound is captured through `openMicrophone` and played through `playOn`.

import { signal } from "@preact/signals";
import { browserStore } from "./storage";

export type DeviceUse = "microphone" | "speaker" | "ringer";

const stored = (use: DeviceUse): string => browserStore.get(`audio.${use}`) ?? "";

/** Device ids. Empty means the system's default. */
export const chosen = { microphone: signal(stored("microphone")), speaker: signal(stored("speaker")), ringer: signal(stored("ringer")) };

// A choice made in another tab.
globalThis.addEventListener?.("storage", () => Object.entries(chosen).forEach(([use, id]) => (id.value = stored(use as DeviceUse))));

export function choose(use: DeviceUse, id: string): void {
  browserStore.set(`audio.${use}`, id || null);
  chosen[use].value = id;
}

/** Calls `apply` now, when another device is chosen, and when any is plugged in or out, one call at a time. Returns the function that stops it. */
function followDevice(use: DeviceUse, apply: (id: string, again: () => void) => Promise<void>): () => void {
  let turn: Promise<unknown> = Promise.resolve();
  let isStopped = false;
  const run = (): void => void (turn = turn.then(async () => isStopped || apply(chosen[use].peek(), run)));
  const unsubscribe = chosen[use].subscribe(run);
  navigator.mediaDevices?.addEventListener("devicechange", run);
  return () => {
    isStopped = true;
    unsubscribe();
    navigator.mediaDevices?.removeEventListener("devicechange", run);
  };
}

/** Keeps an element's sound on the chosen device, until the returned function is called. `start` runs once the sound is there. */
export function playOn(element: HTMLMediaElement, use: "speaker" | "ringer", start?: () => unknown): () => void {
  const stop = followDevice(use, async (id) => {
    try {
      // Setting the same id again succeeds even if its device is gone.
      const isThere = id && (await navigator.mediaDevices.enumerateDevices()).some((one) => one.deviceId === id);
      await element.setSinkId(isThere ? id : "");
    } catch {
      // Where the browser has no choice of output, the sound stays on the default.
    }
    start?.();
    start = undefined;
  });
  return () => {
    start = undefined;
    stop();
  };
}

/** That microphone, or else the default. Browsers give none to a page without HTTPS. */
async function capture(exact: string): Promise<MediaStreamTrack | undefined> {
  try {
    return (await navigator.mediaDevices.getUserMedia({ audio: exact ? { deviceId: { exact } } : true })).getAudioTracks()[0];
  } catch {
    return exact ? capture("") : undefined;
  }
}

export async function hasMicrophone(): Promise<boolean> {
  const track = await capture(chosen.microphone.peek());
  track?.stop();
  return !!track;
}

export interface Microphone {
  /** Resolves after the first attempt, or on closing. */
  tried: Promise<void>;
  close(): void;
}

/** Keeps the chosen microphone open. `take` gets each track that replaces the last, or nothing when no microphone works. */
export function openMicrophone(take: (track?: MediaStreamTrack) => void): Microphone {
  let track: MediaStreamTrack | undefined;
  let isClosed = false;
  let settle: () => void;
  const tried = new Promise<void>((resolve) => (settle = resolve));
  const stop = followDevice("microphone", async (id, again) => {
    const next = await capture(id);
    if (isClosed) return next?.stop();
    if (!next && track?.readyState === "live") return;
    track?.stop();
    track = next;
    if (track) track.onended = again;
    settle();
    take(track);
  });
  function close(): void {
    isClosed = true;
    stop();
    track?.stop();
    settle();
  }
  return { tried, close };
}
