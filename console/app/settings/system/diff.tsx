// A line diff of two texts, shown with a little context around each change.

import type { VNode } from "preact";
import { visible } from "../../lib/text";
import { t } from "./messages";
import "./system.css";

export interface Line {
  sign: " " | "+" | "-";
  text: string;
}

const CONTEXT_LINES = 2;
/** Above this size of the comparison table, the changed region is shown as removed and added whole. */
const CELLS_MAX = 16_000_000;

const signed = (sign: Line["sign"], texts: string[]): Line[] => texts.map((text) => ({ sign, text }));

/** By longest common subsequence. */
function align(from: string[], to: string[]): Line[] {
  if (from.length * to.length > CELLS_MAX) return [...signed("-", from), ...signed("+", to)];
  const common = Array.from({ length: from.length + 1 }, () => new Uint16Array(to.length + 1));
  for (let i = from.length - 1; i >= 0; i -= 1) {
    for (let j = to.length - 1; j >= 0; j -= 1) common[i][j] = from[i] === to[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  }
  const lines: Line[] = [];
  let [i, j] = [0, 0];
  while (i < from.length && j < to.length) {
    const sign = from[i] === to[j] ? " " : common[i + 1][j] >= common[i][j + 1] ? "-" : "+";
    lines.push({ sign, text: sign === "+" ? to[j] : from[i] });
    if (sign !== "+") i += 1;
    if (sign !== "-") j += 1;
  }
  return [...lines, ...signed("-", from.slice(i)), ...signed("+", to.slice(j))];
}

export function compare(fromText: string, toText: string): Line[] {
  const [from, to] = [fromText.split(/\r?\n/), toText.split(/\r?\n/)];
  const shorter = Math.min(from.length, to.length);
  let [head, tail] = [0, 0];
  while (head < shorter && from[head] === to[head]) head += 1;
  while (head + tail < shorter && from.at(-1 - tail) === to.at(-1 - tail)) tail += 1;
  const middle = align(from.slice(head, from.length - tail), to.slice(head, to.length - tail));
  return [...signed(" ", from.slice(0, head)), ...middle, ...signed(" ", from.slice(from.length - tail))];
}

export function Diff({ id, from, to }: { id: string; from: string; to: string }): VNode {
  const lines = compare(from, to);
  if (lines.every((line) => line.sign === " ")) return <p class="hint" id={id}>{t("no-difference")}</p>;
  const near = lines.map((_, at) => lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1).some((one) => one.sign !== " "));
  const rows = lines.flatMap(({ sign, text }, at) => {
    if (!near[at]) return near[at - 1] ? [<span class="hint">⋯</span>] : [];
    const Tag = sign === "+" ? "ins" : sign === "-" ? "del" : "span";
    return [<Tag>{`${sign} ${visible(text)}`}</Tag>];
  });
  return <div class="diff" id={id}>{rows}</div>;
}
