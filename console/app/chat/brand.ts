// The brand's colour, theme and corner: the snippet's where it names them, or else the inbox's.

import { computed, effect, signal } from "@preact/signals";
import type { Look } from "../widget/protocol";
import { isEmbedded, settings } from "./site";
import { face, isElder } from "./state";

/** Luminances at which text has a contrast above 4.5 on every surface of the light and of the dark theme. */
const ON_LIGHT_MAX = 0.12;
const ON_DARK_MIN = 0.36;
/** Above this luminance, black has more contrast than white. */
const BLACK_INK_FROM = 0.179;
const STANDARD_COLOR = "#00677f";

const channelsOf = (color: string): number[] => [1, 3, 5].map((at) => parseInt(color.slice(at, at + 2), 16));

function luminance(channels: number[]): number {
  const [r, g, b] = channels.map((value) => ((value / 255 + 0.055) / 1.055) ** 2.4);
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}

/** A `#rrggbb` colour, darkened or lightened until it can be read as text. */
export function readable(color: string, isDark: boolean): string {
  let channels = channelsOf(color);
  while (isDark ? luminance(channels) < ON_DARK_MIN : luminance(channels) > ON_LIGHT_MAX) {
    channels = channels.map((value) => (isDark ? Math.ceil(value + (255 - value) * 0.05) : Math.floor(value * 0.95)));
  }
  return `#${channels.map((value) => value.toString(16).padStart(2, "0")).join("")}`;
}

const ownColor = computed(() => [settings.value.color, face.value.color].find((color) => /^#[\da-f]{6}$/i.test(color ?? "")));

export const brand = computed((): Look => {
  const color = ownColor.value ?? STANDARD_COLOR;
  const theme = settings.value.theme || face.value.theme;
  return {
    color,
    ink: luminance(channelsOf(color)) > BLACK_INK_FROM ? "#000" : "#fff",
    side: (settings.value.position || face.value.position) === "left" ? "left" : "right",
    scheme: theme === "dark" || theme === "light" ? theme : "light dark",
  };
});

export function applyBrand(): void {
  const system = matchMedia("(prefers-color-scheme: dark)");
  const systemIsDark = signal(system.matches);
  system.addEventListener("change", () => (systemIsDark.value = system.matches));
  effect(() => {
    const { scheme, color, ink } = brand.value;
    const { dataset, style } = document.documentElement;
    // Large text is always dark on light.
    const isDark = !isElder.value && (scheme === "dark" || (scheme !== "light" && systemIsDark.value));
    dataset.theme = isDark ? "dark" : "light";
    if (!ownColor.value && !isEmbedded) return;
    style.setProperty("--brand", color);
    style.setProperty("--on-brand", ink);
    style.setProperty("--accent", readable(color, isDark));
    style.setProperty("--accent-tint", "color-mix(in srgb, var(--brand) 12%, var(--card))");
  });
}
