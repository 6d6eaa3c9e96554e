// Light or dark: the reader's choice, or else the system's.

import { computed, signal } from "@preact/signals";
import { browserStore } from "./storage";

export type Theme = "system" | "light" | "dark";

const system = matchMedia("(prefers-color-scheme: dark)");
const systemIsDark = signal(system.matches);
system.addEventListener("change", () => (systemIsDark.value = system.matches));

export const theme = signal<Theme>((["light", "dark"] as const).find((one) => one === browserStore.get("theme")) ?? "system");
export const isDark = computed(() => (theme.value === "system" ? systemIsDark.value : theme.value === "dark"));
isDark.subscribe((dark) => (document.documentElement.dataset.theme = dark ? "dark" : "light"));

export function chooseTheme(to: Theme): void {
  theme.value = to;
  browserStore.set("theme", to);
}
