// @vitest-environment node
// Everything that people read comes from the Fluent files, is translated, and is used.

import { readdirSync, readFileSync } from "node:fs";
import ts from "typescript";
import { expect, test } from "vitest";

const read = (path: string): string => readFileSync(path, "utf8");
const paths = readdirSync("app", { recursive: true, encoding: "utf8" }).filter((path) => /\.tsx?$/.test(path) && !/\.(test|d)\.tsx?$/.test(path));
const sources = paths.map((path) => [path, read(`app/${path}`)]);
const CHINESE = /[\u4e00-\u9fff]/;
const KEYS = /\b(Enter|Esc|Alt|Ctrl|Shift|Tidegate)\b/g;

/** Words between tags and in attributes that are read out. */
function wordsOf(source: string): string[] {
  const found: string[] = [];
  function visit(node: ts.Node): void {
    if (ts.isJsxText(node)) found.push(node.text.trim());
    if (ts.isJsxAttribute(node) && /^(aria-label|title|alt)$/.test(node.name.getText()) && node.initializer && ts.isStringLiteral(node.initializer)) {
      found.push(node.initializer.text);
    }
    ts.forEachChild(node, visit);
  }
  visit(ts.createSourceFile("page.tsx", source, ts.ScriptTarget.Latest, true));
  return found.filter((text) => /\p{L}{2}/u.test(text.replace(KEYS, "")));
}

test("no page has words of its own", () => {
  expect(wordsOf('<p title="Hello">{t("a")} dear <b>you</b> Ctrl K</p>')).toEqual(["Hello", "dear", "you"]);
  expect(sources.filter(([path]) => path.endsWith(".tsx")).flatMap(([path, text]) => wordsOf(text).map((words) => `${path}: ${words}`))).toEqual([]);
});

function messagesOf(language: string): [string, string, string][] {
  const inFile = (name: string): [string, string, string][] =>
    [...read(`l10n/${language}/${name}`).matchAll(/^([a-z][\w-]*) *=(.*(?:\n[ }].*)*)/gim)].map(([, id, text]) => [name, id, text]);
  return readdirSync(`l10n/${language}`).flatMap(inFile);
}

test("every sentence is translated", () => {
  const isSentence = (text: string): boolean => /\b[a-z]{2,} [a-z]{2,}\b/.test(text);
  expect(messagesOf("zh").filter(([, id, text]) => !/^sample-.*-en$/.test(id) && !CHINESE.test(text) && isSentence(text))).toEqual([]);
  expect(messagesOf("en").filter(([, id, text]) => !/^sample-.*-zh$/.test(id) && /[\u4e00-\u9fff]{5}/.test(text))).toEqual([]);
});

test("every message is used, by its name or by a part of it", () => {
  const code = sources.map(([, text]) => text).join("\n");
  const isUsed = (id: string): boolean =>
    code.includes(`"${id}"`) ||
    code.includes(`\`${id.replace(/-?\d$/, "")}\${`) ||
    [...id.matchAll(/-/g)].some(({ index }) => [`\`${id.slice(0, index + 1)}\${`, `}${id.slice(index)}\``, `"${id.slice(0, index)}"`].some((part) => code.includes(part)));
  expect(messagesOf("en").filter(([file, id]) => file !== "demonstration.ftl" && !isUsed(id)).map(([file, id]) => `${file}: ${id}`)).toEqual([]);
});
