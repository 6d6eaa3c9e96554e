// The words of the Settings section. They load with the section, so the console's first load does not carry them.

/// <reference path="../types.d.ts" />
import { FluentBundle, FluentResource } from "./fluent-bundle.js";
import { language } from "./words.js";

/** @param {string} code @param {string} locale */
async function load(code, locale) {
  const answer = await fetch(new URL(`l10n/${code}/settings.ftl`, import.meta.url));
  if (!answer.ok) throw new Error(`${answer.status}`);
  const bundle = new FluentBundle(locale);
  bundle.addResource(new FluentResource(await answer.text()));
  return bundle;
}

const [en, zh] = await Promise.all([load("en", "en"), load("zh", "zh-CN")]);

/** @param {string} id @param {Record<string, string | number>} [args] @returns {string} */
export function t(id, args) {
  const bundle = language() === "zh" ? zh : en;
  const message = bundle.getMessage(id);
  return message?.value ? bundle.formatPattern(message.value, args, []) : id;
}

/** A timestamp of the node, in the browser's time zone. @param {number} at_ms */
export function timeText(at_ms) {
  return new Intl.DateTimeFormat(document.documentElement.lang, { dateStyle: "medium", timeStyle: "medium" }).format(at_ms);
}
