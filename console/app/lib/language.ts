// The reader's language, and messages from Fluent files. A component that shows a message follows a change of language.

import { FluentBundle, FluentResource, type FluentVariable } from "@fluent/bundle";
import { signal } from "@preact/signals";
import { browserStore } from "./storage";
import { noteOwnMessage } from "./text";

export type Language = "en" | "zh";

export interface Messages {
  (id: string, args?: Record<string, FluentVariable>): string;
  has(id: string): boolean;
}

const LOCALES = { en: "en", zh: "zh-CN" };
const LOAD_WAIT_MS = 3_000;

/** From the address, the last choice or the browser; otherwise the first one offered. */
export function firstLanguage(offered: Language[] = ["en", "zh"]): Language {
  const asked = new URLSearchParams(location.search).get("lang") ?? browserStore.get("lang") ?? navigator.language;
  return offered.find((one) => asked.toLowerCase().startsWith(one)) ?? offered[0] ?? "en";
}

export const language = signal(firstLanguage());
export const locale = (): string => LOCALES[language.value];
language.subscribe((now) => (document.documentElement.lang = LOCALES[now]));

/** Chinese files that the build has moved to `zh.js`, by the name that it leaves in their place. */
const moved = globalThis as { tidegateChinese?: Record<string, string> };
const isMoved = (file: string): boolean => file.startsWith("@");
let hasMovedFiles = false;
let failedLoads = 0;
let wanted = language.peek();

const isLoaded = (one: Language): boolean => one === "en" || !hasMovedFiles || !!moved.tidegateChinese;

/** Shows a language once its files are there. If they do not come, the page stays as it is. */
async function show(to: Language): Promise<void> {
  wanted = to;
  if (!isLoaded(to)) {
    // The address is relative to this script. Browsers remember one that has failed.
    const address = `./zh.js${failedLoads ? `?retry=${failedLoads}` : ""}`;
    await import(/* @vite-ignore */ address).catch(() => (failedLoads += 1));
  }
  if (isLoaded(wanted)) language.value = wanted;
}

/** Await it before the first render. A slow or failed load leaves the page in English. */
export async function loadLanguage(): Promise<void> {
  const first = language.peek();
  if (isLoaded(first)) return;
  language.value = "en";
  await Promise.race([show(first), new Promise((done) => setTimeout(done, LOAD_WAIT_MS))]);
}

/** Changes the language and remembers it, also in an address that names one. */
export function chooseLanguage(to: Language): void {
  show(to);
  browserStore.set("lang", to);
  const address = new URL(location.href);
  if (!address.searchParams.has("lang")) return;
  address.searchParams.set("lang", to);
  history.replaceState(history.state, "", address);
}

export const toggleLanguage = (): void => chooseLanguage(language.value === "zh" ? "en" : "zh");

/** The messages of one area. What they lack is looked up in `fallback`. */
export function messages(files: Record<Language, string>, fallback?: Messages): Messages {
  const bundles: Partial<Record<Language, FluentBundle>> = {};
  hasMovedFiles ||= isMoved(files.zh);
  function bundle(): FluentBundle {
    const shown = isLoaded(language.value) ? language.value : "en";
    let current = bundles[shown];
    if (!current) {
      const file = files[shown];
      current = bundles[shown] = new FluentBundle(LOCALES[shown]);
      current.addResource(new FluentResource(isMoved(file) ? (moved.tidegateChinese?.[file] ?? files.en) : file));
    }
    return current;
  }
  function format(id: string, args?: Record<string, FluentVariable>): string {
    const pattern = bundle().getMessage(id)?.value;
    return pattern ? noteOwnMessage(bundle().formatPattern(pattern, args, [])) : (fallback?.(id, args) ?? id);
  }
  return Object.assign(format, { has: (id: string) => bundle().hasMessage(id) || (fallback?.has(id) ?? false) });
}
