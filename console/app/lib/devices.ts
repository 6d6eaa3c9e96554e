// The microphone, speaker and ringer chosen in this browser. While one is unplugged, the system's default stands in.

import { effect, signal } from "@preact/signals";
import { browserStore } from "./storage";

export type DeviceUse = "microphone" | "speaker" | "ringer";

const stored = (use: DeviceUse) => signal(browserStore.get(`audio.${use}`) ?? "");

/** Device ids. Empty means the system's default. */
export const chosen = { microphone: stored("microphone"), speaker: stored("speaker"), ringer: stored("ringer") };

export function choose(use: DeviceUse, id: string): void {
  browserStore.set(`audio.${use}`, id || null);
  chosen[use].value = id;
}

/** Calls `apply` now, when another device is chosen, and when any is plugged in or out. Returns the function that stops it. */
export function followDevice(use: DeviceUse, apply: (id: string) => unknown): () => void {
  return effect(() => {
    const id = chosen[use].value;
    const run = (): unknown => apply(id);
    run();
    navigator.mediaDevices?.addEventListener("devicechange", run);
    return () => navigator.mediaDevices?.removeEventListener("devicechange", run);
  });
}

/** Keeps an element's sound on the chosen device, until the returned function is called. */
export function playOn(element: HTMLMediaElement, use: "speaker" | "ringer"): () => void {
  async function move(id: string): Promise<void> {
    // Setting the same id again succeeds even if its device is gone.
    const isThere = id && (await navigator.mediaDevices.enumerateDevices()).some((one) => one.deviceId === id);
    await element.setSinkId(isThere ? id : "");
  }
  // Where the browser has no choice of output, the sound stays on the default.
  return followDevice(use, (id) => move(id).catch(() => {}));
}
