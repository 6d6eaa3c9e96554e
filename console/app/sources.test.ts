// @vitest-environment node
// Rules for the whole application: its messages, its imports, and what it never does to the page.

import { FluentResource } from "@fluent/bundle";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";

const read = (path: string): string => readFileSync(path, "utf8");
const all = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map((match) => match[1]);

const paths = readdirSync("app", { recursive: true, encoding: "utf8" }).filter((path) => /\.tsx?$/.test(path) && !/\.(test|d)\.tsx?$/.test(path));
const sources = new Map(paths.map((path) => [join("app", path), read(join("app", path))]));

function resolve(from: string, specifier: string): string | undefined {
  return [".ts", ".tsx", "/index.ts", "/index.tsx"].map((end) => join(dirname(from), specifier + end)).find((path) => sources.has(path));
}

/** Each message with the variables that it uses. */
function messagesIn(path: string): Map<string, string[]> {
  const { body } = new FluentResource(read(path));
  return new Map(body.map((message) => [message.id, [...new Set(all(JSON.stringify(message), /"type":"var","name":"([^"]+)"/g))].sort()]));
}

test.each([...new Set([...readdirSync("l10n/en"), ...readdirSync("l10n/zh")])])("%s parses, and has the same messages in both languages", (name) => {
  const [en, zh] = ["en", "zh"].map((language) => {
    const path = `l10n/${language}/${name}`;
    expect(existsSync(path), path).toBe(true);
    const messages = messagesIn(path);
    // The parser skips what it cannot read, and a map keeps one of two messages with the same id.
    expect([...messages.keys()], path).toEqual(all(read(path), /^(-?[a-zA-Z][\w-]*) *=/gm));
    return messages;
  });
  expect([...zh.keys()].sort()).toEqual([...en.keys()].sort());
  // Chinese may leave out a number that only selects a plural.
  expect([...zh].filter(([id, variables]) => variables.some((one) => !en.get(id)?.includes(one)))).toEqual([]);
});

/** The ids that the function of this name formats in this file; undefined if it is not made by `messages`. */
function idsOf(path: string, name: string): Set<string> | undefined {
  const text = sources.get(path) ?? "";
  const made = new RegExp(`const ${name}(?:: \\w+)? = messages\\(\\{ en(?:: (\\w+))?, zh[^}]*\\}(?:, (\\w+))?\\)`).exec(text);
  if (made) {
    const [file] = all(text, new RegExp(`import ${made[1] ?? "en"} from "(.+\\.ftl)"`, "g"));
    return new Set([...messagesIn(join(dirname(path), file)).keys(), ...((made[2] && idsOf(path, made[2])) || [])]);
  }
  const imported = new RegExp(`(?:import|export) \\{[^}]*?\\b(?:(\\w+) as )?${name}\\b(?! as)[^}]*\\} from "(\\.[^"]+)"`).exec(text);
  const origin = imported && resolve(path, imported[2]);
  return origin ? idsOf(origin, imported[1] ?? name) : undefined;
}

test("every message that the code names exists", () => {
  const missing: string[] = [];
  let checked = 0;
  for (const [path, text] of sources) {
    const calls = [...text.matchAll(/(?<![\w.])(\w+)\((?:[^()"`,]+\? "([\w-]+)" : )?"([\w-]+)"[,)]/g)];
    const known = new Map([...new Set(calls.map((call) => call[1]))].map((name) => [name, idsOf(path, name)]));
    for (const [, name, ...ids] of calls) {
      if (!known.get(name)) continue;
      checked += 1;
      missing.push(...ids.filter((id) => id && !known.get(name)?.has(id)).map((id) => `${path}: ${id}`));
    }
  }
  expect(missing).toEqual([]);
  expect(checked).toBeGreaterThan(500);
});

test("no module imports itself through others", () => {
  const [done, cycles] = [new Set<string>(), [] as string[]];
  function visit(path: string, trail: string[]): void {
    if (trail.includes(path)) return void cycles.push([...trail.slice(trail.indexOf(path)), path].join(" > "));
    if (done.has(path)) return;
    for (const specifier of all(sources.get(path) ?? "", /^(?:import|export) (?!type )(?:[^";]+ from )?"(\.[^"]*)"/gm)) {
      const next = resolve(path, specifier);
      if (next) visit(next, [...trail, path]);
    }
    done.add(path);
  }
  for (const path of sources.keys()) visit(path, []);
  expect(cycles).toEqual([]);
});

test("no text is ever parsed as HTML or run as code", () => {
  const forbidden = /\.(inner|outer)HTML\b|dangerouslySetInnerHTML|insertAdjacentHTML|createContextualFragment|document\.write|\beval\(|new Function\(/;
  expect([...sources].filter(([, text]) => forbidden.test(text)).map(([path]) => path)).toEqual([]);
});
