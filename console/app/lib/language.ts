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

/** From the address, the last choice or the browser; otherwise the first one offered. */
export function firstLanguage(offered: Language[] = ["en", "zh"]): Language {
  const asked = new URLSearchParams(location.search).get("lang") ?? browserStore.get("lang") ?? navigator.language;
  return offered.find((one) => asked.toLowerCase().startsWith(one)) ?? offered[0] ?? "en";
}

export const language = signal(firstLanguage());
export const locale = (): string => LOCALES[language.value];
language.subscribe((now) => (document.documentElement.lang = LOCALES[now]));

/** Changes the language and remembers it, also in an address that names one. */
export function chooseLanguage(to: Language): void {
  language.value = to;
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
  function bundle(): FluentBundle {
    let current = bundles[language.value];
    if (!current) {
      current = bundles[language.value] = new FluentBundle(locale());
      current.addResource(new FluentResource(files[language.value]));
    }
    return current;
  }
  function format(id: string, args?: Record<string, FluentVariable>): string {
    const pattern = bundle().getMessage(id)?.value;
    return pattern ? noteOwnMessage(bundle().formatPattern(pattern, args, [])) : (fallback?.(id, args) ?? id);
  }
  return Object.assign(format, { has: (id: string) => bundle().hasMessage(id) || (fallback?.has(id) ?? false) });
}
