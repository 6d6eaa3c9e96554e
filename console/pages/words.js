// The words of a page, from Fluent files: one a language. Pages have no words of their own.

import { FluentBundle, FluentResource } from "./fluent-bundle.js";

const LOCALES = { en: "en", zh: "zh-CN" };
const bundles = {};
let spoken = "en";

/**
 * The language to begin with: asked for in the address, chosen last time, or the browser's; otherwise the first one offered.
 * @param {string[]} [offered]
 */
export function firstLanguage(offered = ["en", "zh"]) {
  const asked = new URLSearchParams(location.search).get("lang") ?? stored("lang") ?? navigator.language;
  return offered.find((one) => asked?.toLowerCase().startsWith(one)) ?? offered[0] ?? "en";
}

/** What this browser remembers; nothing where storage is forbidden. */
export function stored(key) {
  try {
    return localStorage.getItem(`tidegate.${key}`);
  } catch {
    return null;
  }
}

export function store(key, value) {
  try {
    if (value === null) localStorage.removeItem(`tidegate.${key}`);
    else localStorage.setItem(`tidegate.${key}`, value);
  } catch {
    // A private window: the page works, and a reload begins anew.
  }
}

/** Remembers a language, in the address too where it named one. */
export function chosen(language) {
  store("lang", language);
  const address = new URL(location);
  if (!address.searchParams.has("lang")) return;
  address.searchParams.set("lang", language);
  history.replaceState(null, "", address);
}

async function load(page, language) {
  if (bundles[language]) return;
  const answer = await fetch(new URL(`l10n/${language}/${page}.ftl`, import.meta.url));
  if (!answer.ok) throw new Error(`${answer.status}`);
  const bundle = new FluentBundle(LOCALES[language]);
  bundle.addResource(new FluentResource(await answer.text()));
  bundles[language] = bundle;
}

/** Speaks a language. The other one is fetched, too: whoever is cut off may still change it. */
export async function speak(page, language) {
  await load(page, language);
  spoken = language;
  document.documentElement.lang = LOCALES[language];
  for (const other of Object.keys(LOCALES)) load(page, other).catch(() => {});
}

export const language = () => spoken;

export function t(id, args) {
  const bundle = bundles[spoken];
  const message = bundle?.getMessage(id);
  return message?.value ? bundle.formatPattern(message.value, args, []) : id;
}

export const known = (id) => bundles[spoken]?.hasMessage(id) ?? false;

/** @param {string} [type] A problem's type: the node's own text is English, and not shown. */
export function whyText(type) {
  const id = `failure-${type?.split("/").pop()}`;
  return t(known(id) ? id : "failure-other");
}

/** A log time in words, as the language spoken then writes it. */
const moment = (how) => (at) => new Intl.DateTimeFormat(LOCALES[spoken], how).format(at);
const time = { hour: "2-digit", minute: "2-digit" };
export const dayText = moment({ dateStyle: "medium" });
export const dueText = moment({ weekday: "short", ...time });
export const clockText = moment(time);
export const openingText = moment({ weekday: "long", month: "long", day: "numeric", ...time, timeZoneName: "short" });
