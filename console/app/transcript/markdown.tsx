// The Markdown of AI agents' messages. What is not recognised stays as typed, no HTML is read, and a picture is only a link.
//
// The other channels have the same rules in `channels/src/markdown.rs`, and both are tested against the same cases.

import { type ComponentChild, isValidElement, toChildArray } from "preact";
import { visible } from "../lib/text";
import { destination, Link, richText } from "./links";

/** An escape, a code span, a link, an address in angle brackets, a run of marks, or one character. */
const TOKEN =
  /\\([*_~\x60[\]])|(?<![a-zA-Z\d\x60])(\x60+)([^\x60].*?)(?<!\x60)\2(?!\x60)|!?\[((?:[^[\]\\]|\\.|\[\d+\])*)\]\(((?:[^\s()\\]|\([^\s()]*\))+)(?: \x22[^\x22]*\x22)?\)|<([a-z]+:[^\s<>]+)>|\*+|_+|~+|./gsu;
const BULLET = /^(\s*)[-*] /;
const POINT = /^\s*(\u2022|\d+[.)]) /;
const WORD = /[\p{L}\p{N}]/u;
const LATIN = /[a-z\d]/i;
const WIDE = /\P{ASCII}/u;

function link(label: string, address: string): ComponentChild {
  const direct = /^(?:mailto|tel):(.+)/.exec(address)?.[1];
  const href = direct ? address : destination(address);
  if (!href) return undefined;
  const shown = direct ?? address;
  const bare = <Link href={href}>{visible(shown)}</Link>;
  if (!label || label === shown) return bare;
  // A label that may be an address must not hide the real one.
  return label.includes(".") ? <>{inline(label, visible)} ({bare})</> : <Link href={href} title={href}>{inline(label, visible)}</Link>;
}

/** Where the emphasis ends that the token at `open` begins, or -1. */
function closing(sources: string[], open: number): number {
  const mark = sources[open];
  const close = /^(\*{1,3}|_|~~)$/.test(mark) ? sources.indexOf(mark, open + 1) : -1;
  if (close < 0) return -1;
  const [before, first, last, after] = [open - 1, open + 1, close - 1, close + 1].map((at) => [...(sources[at] ?? " ")][0]);
  const isInWord = (LATIN.test(before) && !WIDE.test(first)) || (LATIN.test(last) && LATIN.test(after));
  const isStart = WIDE.test(before) ? !WORD.test(before) : " \t(".includes(before);
  const isApart = mark.startsWith("**")
    ? !isInWord && !",.;:/@)\uFF0C\u3002\u3001\uFF1B\uFF1A\uFF09".includes(first)
    : isStart && !WORD.test(after) && (mark === "~~" || /[\p{L}[]/u.test(first));
  return isApart && !/\s/.test(first + last) && WORD.test(sources.slice(open + 1, close).join("")) ? close : -1;
}

function styled(mark: string, inner: ComponentChild[]): ComponentChild {
  if (mark === "~~") return <s>{inner}</s>;
  return mark.length === 1 ? <em>{inner}</em> : <strong>{mark === "**" ? inner : <em>{inner}</em>}</strong>;
}

/** `show` draws the text between the marks. */
function inline(line: string, show: (text: string) => ComponentChild = richText): ComponentChild[] {
  const tokens = [...line.matchAll(TOKEN)];
  const sources = tokens.map(([source]) => source);
  const children: ComponentChild[] = [];
  let text = "";
  for (let at = 0; at < tokens.length; at += 1) {
    const [source, escaped, , code, label, target, bracketed] = tokens[at];
    const [close, address] = [closing(sources, at), target ?? bracketed];
    let node: ComponentChild;
    if (close >= 0) node = styled(source, inline(sources.slice(at + 1, close).join(""), show));
    else if (code) node = <code>{visible(code)}</code>;
    else if (address) node = link(label, address);
    if (node) children.push(show(text), node);
    text = node ? "" : text + (escaped ?? source);
    at = Math.max(at, close);
  }
  return [...children, show(text)];
}

/** One `#` may also be a key or stand for "number", so it needs a title that is no sentence, and something below it. */
function heading(line: string, isLast: boolean): string | undefined {
  const found = /^(#{1,6}) +(.+)/.exec(line.trimEnd());
  return found?.[1] === "#" && (isLast || /^[a-z\d]|[.\u3002]$/.test(found[2])) ? undefined : found?.[2];
}

export function markdown(text = ""): ComponentChild[] {
  const lines = text.split(/\r?\n/);
  const hasList = lines.filter((line) => BULLET.test(line)).length > 1;
  const children: ComponentChild[] = [];
  for (let at = 0; at < lines.length; at += 1) {
    const line = hasList ? lines[at].replace(BULLET, "$1\u2022 ") : lines[at];
    const fenced = /^\s*\x60{3}[^\x60]*$/.test(line) ? lines.slice(at + 1).findIndex((one) => /^\s*\x60{3}\s*$/.test(one)) : 0;
    const title = heading(line, at === lines.length - 1);
    if (at) children.push("\n");
    if (fenced > 0) {
      children.push(<code>{visible(lines.slice(at + 1, at + 1 + fenced).join("\n"))}</code>);
      at += fenced + 1;
    } else if (title) children.push(<strong>{inline(title)}</strong>);
    else children.push(POINT.test(line) ? <span class="transcript-point">{inline(line)}</span> : inline(line));
  }
  return children;
}

const textOf = (children: ComponentChild): string =>
  toChildArray(children).map((child) => (isValidElement(child) ? textOf(child.props.children) : String(child))).join("");

/** For a preview. */
export const withoutMarks = (text: string): string => textOf(markdown(text));
