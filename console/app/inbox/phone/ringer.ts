// The ring tone. It is a looping audio element, which keeps time in a background tab and can play on any output.

import { effect, signal } from "@preact/signals";
import { playOn } from "../../lib/devices";
import { browserStore } from "../../lib/storage";

const RATE = 8_000;
export const RING_MS = 2_500;
const BURSTS_S = [0, 0.6];
const BURST_S = 0.4;

/** In percent. */
export const ringVolume = signal(Number(browserStore.get("audio.ring-volume")) || 60);

export function setRingVolume(percent: number): void {
  browserStore.set("audio.ring-volume", String(percent));
  ringVolume.value = percent;
}

function sample(seconds: number): number {
  const into = BURSTS_S.map((start) => seconds - start).find((time) => time >= 0 && time < BURST_S) ?? 0;
  const wave = (hz: number): number => Math.sin(2 * Math.PI * hz * into);
  return 8_000 * Math.min(1, 50 * into, 50 * (BURST_S - into)) * (wave(660) + wave(680));
}

/** One period, as 16-bit mono WAV. */
function ringFile(): Blob {
  const samples = Int16Array.from({ length: (RATE * RING_MS) / 1000 }, (_, at) => sample(at / RATE));
  const format = [Uint32Array.of(16), Uint16Array.of(1, 1), Uint32Array.of(RATE, 2 * RATE), Uint16Array.of(2, 16)];
  return new Blob(["RIFF", Uint32Array.of(36 + samples.byteLength), "WAVEfmt ", ...format, "data", Uint32Array.of(samples.byteLength), samples], { type: "audio/wav" });
}

let address: string | undefined;

/** Rings until the returned function is called. */
export function ring(on: "speaker" | "ringer"): () => void {
  const element = new Audio((address ??= URL.createObjectURL(ringFile())));
  element.loop = true;
  const stops = [playOn(element, on), effect(() => void (element.volume = ringVolume.value / 100))];
  // A browser may refuse until the page has been clicked.
  const play = (): unknown => element.play().catch(() => {});
  play();
  addEventListener("click", play);
  return () => {
    removeEventListener("click", play);
    stops.forEach((stop) => stop());
    element.pause();
  };
}
