// The ring tone and the chimes. They are audio elements, which keep time in a background tab and can play on any output.

import { effect, signal } from "@preact/signals";
import { playOn } from "../../lib/devices";
import { browserStore } from "../../lib/storage";
import { wav } from "../../lib/wav";

const RATE = 8_000;
export const RING_MS = 2_500;
const BURSTS_S = [0, 0.6];
const BURST_S = 0.4;
const CHIME_MS = 600;
const CHIME_STEP_S = 0.14;

/** In percent. */
export const ringVolume = signal(Number(browserStore.get("audio.ring-volume")) || 60);

export function setRingVolume(percent: number): void {
  browserStore.set("audio.ring-volume", String(percent));
  ringVolume.value = percent;
}

function ringSample(seconds: number): number {
  const into = BURSTS_S.map((start) => seconds - start).find((time) => time >= 0 && time < BURST_S) ?? 0;
  const wave = (hz: number): number => Math.sin(2 * Math.PI * hz * into);
  return 8_000 * Math.min(1, 50 * into, 50 * (BURST_S - into)) * (wave(660) + wave(680));
}

const sound = (ms: number, sample: (seconds: number) => number): Blob => wav(Int16Array.from({ length: (RATE * ms) / 1000 }, (_, at) => sample(at / RATE)), RATE);

let address: string | undefined;

/** Rings until the returned function is called. */
export function ring(on: "speaker" | "ringer"): () => void {
  const element = new Audio((address ??= URL.createObjectURL(sound(RING_MS, ringSample))));
  element.loop = true;
  // A browser may refuse until the page has been clicked.
  const play = (): unknown => element.play().catch(() => {});
  const stops = [playOn(element, on, play), effect(() => void (element.volume = ringVolume.value / 100))];
  addEventListener("click", play);
  return () => {
    removeEventListener("click", play);
    stops.forEach((stop) => stop());
    element.pause();
  };
}

const chimes = new Map<string, HTMLAudioElement>();

/** Plays fading tones, one after the other, on the ringer. */
export function chime(tonesHz: number[]): void {
  const tone = (hz: number, into: number): number => (into < 0 ? 0 : 2_600 * Math.exp(-19 * into) * Math.sin(2 * Math.PI * hz * into));
  const sample = (seconds: number): number => tonesHz.reduce((sum, hz, at) => sum + tone(hz, seconds - at * CHIME_STEP_S), 0);
  const element = chimes.get(tonesHz.join()) ?? new Audio(URL.createObjectURL(sound(CHIME_MS, sample)));
  chimes.set(tonesHz.join(), element);
  // Before the first click, or without a sound device, the page still shows everything.
  const stop: () => void = playOn(element, "ringer", () => element.play().then(stop, stop));
}
