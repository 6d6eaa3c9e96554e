// A line diff of two texts, shown with a little context around each change.

/// <reference path="../types.d.ts" />
import { html } from "./htm-preact.js";
import { t } from "./console-settings-words.js";

/** @typedef {{sign: string, text: string}} Line */

const CONTEXT_LINES = 2;
/** Above this size of the comparison table, the changed region is shown as removed and added whole. */
const CELLS_MAX = 16_000_000;

/** @param {string} sign @param {string[]} texts @returns {Line[]} */
const signed = (sign, texts) => texts.map((text) => ({ sign, text }));

/** By longest common subsequence. @param {string[]} from @param {string[]} to @returns {Line[]} */
function align(from, to) {
  if (from.length * to.length > CELLS_MAX) return [...signed("-", from), ...signed("+", to)];
  const common = Array.from({ length: from.length + 1 }, () => new Uint16Array(to.length + 1));
  for (let i = from.length - 1; i >= 0; i -= 1) {
    for (let j = to.length - 1; j >= 0; j -= 1) {
      common[i][j] = from[i] === to[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  const lines = [];
  let [i, j] = [0, 0];
  while (i < from.length && j < to.length) {
    const sign = from[i] === to[j] ? " " : common[i + 1][j] >= common[i][j + 1] ? "-" : "+";
    lines.push({ sign, text: sign === "+" ? to[j] : from[i] });
    if (sign !== "+") i += 1;
    if (sign !== "-") j += 1;
  }
  return [...lines, ...signed("-", from.slice(i)), ...signed("+", to.slice(j))];
}

/** @param {string[]} from @param {string[]} to @returns {Line[]} */
function compare(from, to) {
  const shorter = Math.min(from.length, to.length);
  let [head, tail] = [0, 0];
  while (head < shorter && from[head] === to[head]) head += 1;
  while (head + tail < shorter && from.at(-1 - tail) === to.at(-1 - tail)) tail += 1;
  const middle = align(from.slice(head, from.length - tail), to.slice(head, to.length - tail));
  return [...signed(" ", from.slice(0, head)), ...middle, ...signed(" ", from.slice(from.length - tail))];
}

/** @param {{id: string, from: string, to: string}} props */
export function Diff({ id, from, to }) {
  const lines = compare(from.split(/\r?\n/), to.split(/\r?\n/));
  if (lines.every((line) => line.sign === " ")) return html`<p class="hint" id=${id}>${t("no-difference")}</p>`;
  const near = lines.map((_, at) =>
    lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1).some((one) => one.sign !== " "));
  const rows = lines.map(({ sign, text }, at) => {
    if (!near[at]) return near[at - 1] && html`<span class="gap">⋯</span>`;
    return html`<${sign === "+" ? "ins" : sign === "-" ? "del" : "span"}>${`${sign} ${text}`}<//>`;
  });
  return html`<div class="diff code" id=${id}>${rows.filter(Boolean)}</div>`;
}
