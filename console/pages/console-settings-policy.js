// How the forms change the policy. A form's edits are merged into the policy that is active when it is saved, field by field,
// so comments, fields without a form and other people's changes all stay.

import { api } from "./console-api.js";
import { Refusal } from "./console-settings-forms.js";

/** @typedef {import("./console-settings-forms.js").Json} Json */
/** @typedef {{path: string, value: Json}} Change */

const ATTEMPTS = 3;

/** The active policy. @returns {Promise<{text: string, document: Json, hash: string}>} */
export const readPolicy = () => api("POST", "~/policy/edit", {});

/** Whether an activation lost to another one. @param {Json} error */
export const isOvertaken = (error) => /policy-(changed|under-way)$/.test(error?.problem?.type ?? "");

/** The effect of a policy on waiting contacts; throws its faults. @param {string} text */
export async function validate(text) {
  const checked = await api("POST", "~/policy/validate", text);
  if (!checked.valid) throw new Refusal("invalid", {}, checked.errors);
  if (checked.swap.queues_gone > 0) throw new Refusal("queue-in-use", { count: checked.swap.queues_gone });
  return checked.swap;
}

/** Activates a text in place of the policy with this hash. @param {string} text @param {string} hash */
export async function activate(text, hash) {
  await validate(text);
  await api("PUT", "~/policy", text, { "If-Match": `"${hash}"` });
}

/** Applies the changes that `changesOf` computes from the active policy. @param {(document: Json) => Change[]} changesOf */
export async function changePolicy(changesOf) {
  for (let attempt = 1; ; attempt += 1) {
    const active = await readPolicy();
    const changes = changesOf(active.document);
    if (changes.length === 0) return;
    const edited = await api("POST", "~/policy/edit", { text: active.text, changes });
    try {
      return await activate(edited.text, active.hash);
    } catch (error) {
      if (attempt === ATTEMPTS || !isOvertaken(error)) throw error;
    }
  }
}

/** @param {Json} value */
const isTable = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** The changes that turn one value into another. @param {string} path @param {Json} from @param {Json} to @returns {Change[]} */
export function difference(path, from, to) {
  const areLists = Array.isArray(from) && Array.isArray(to) && from.length === to.length;
  if (!areLists && !(isTable(from) && isTable(to))) return from === to ? [] : [{ path, value: to ?? null }];
  return Object.keys({ ...from, ...to }).flatMap((key) =>
    difference(`${path}/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`, from[key], to[key]),
  );
}

/** @param {Json} one @param {Json} other */
export const same = (one, other) => difference("", one, other).length === 0;

/** @param {Json[] | undefined} list @param {string} name */
export const named = (list, name) => list?.find((entry) => entry.name === name);

/**
 * The changes that bring a form's edits into a list of named tables.
 * @param {string} path The list.
 * @param {Json[] | undefined} list The list as it is now.
 * @param {Json} before The entry as the form found it; undefined for a new one.
 * @param {Json} after The entry as the form leaves it.
 * @param {Set<string>} warned The conflicts that the user has been told of. Saving again overwrites these.
 * @returns {Change[]}
 */
export function mergeEntry(path, list, before, after, warned) {
  const now = named(list, after.name);
  if (now && !before) throw new Refusal("name-taken", { name: after.name });
  const edited = Object.keys({ ...before, ...after }).filter((key) => !same(before?.[key], after[key]));
  const clashes = edited.filter((key) => now && !same(now[key], before[key]) && !same(now[key], after[key]));
  const conflict = JSON.stringify([path, now]);
  if ((clashes.length > 0 || (before && !now)) && !warned.has(conflict)) {
    warned.add(conflict);
    throw now ? new Refusal("conflict", { fields: clashes.join(", ") }) : new Refusal("conflict-removed");
  }
  if (!now) return [{ path: `${path}/-`, value: after }];
  const merged = { ...now, ...Object.fromEntries(edited.map((key) => [key, after[key]])) };
  return difference(`${path}/${list?.indexOf(now)}`, now, merged);
}

/**
 * @param {string} path
 * @param {Json[] | undefined} list The list as it is now.
 * @param {Json[] | undefined} shown The list as the page found it.
 * @param {string} name
 * @returns {Change[]}
 */
export function removeEntry(path, list, shown, name) {
  const at = list?.findIndex((entry) => entry.name === name) ?? -1;
  if (at >= 0 && !same(list?.[at], named(shown, name))) throw new Refusal("changed");
  return at < 0 ? [] : [{ path: `${path}/${at}`, value: null }];
}
