import { expect, test } from "vitest";
import { draftOf, requestOf, type Resource } from "./draft";
import { freeName, getAt, merge, setAt, toToml } from "./json";
import type { Schema } from "./schema";

const schema: Schema = {
  properties: { imap: { anyOf: [{ $ref: "#/$defs/Imap" }, { type: "null" }] }, voicemail: { type: "object", properties: {} } },
  $defs: { Imap: { type: "object", required: ["server"], properties: { server: { type: "string" } } } },
};
const saved: Resource = {
  kind: "voice", name: "line", source: "api", etag: "1", warnings: [],
  settings: { trunk: [{ password_file: "one" }, { password_file: "two" }], prompts: "p" }, secrets: ["one", "two", "spare"], files: { "p/music.wav": 9 },
};

test("an unchanged resource sends no secret and removes nothing", () => {
  expect(requestOf(draftOf(saved.settings), schema, saved)).toEqual({ settings: saved.settings, secrets: {}, files: {} });
});

test("what the settings no longer name is removed, even if it was retyped", () => {
  const draft = { ...draftOf(setAt(setAt(saved.settings, "/trunk/0", undefined), "/prompts", undefined)), secrets: { one: "typed", two: "new" } };
  expect(requestOf(draft, schema, saved)).toEqual({ settings: { trunk: [{ password_file: "two" }] }, secrets: { one: null, two: "new" }, files: { "p/music.wav": null } });
});

test("an emptied table is left out, unless being there is what it means", () => {
  expect(requestOf(draftOf({ imap: {}, voicemail: {} }), schema).settings).toEqual({ voicemail: {} });
});

test("pointers create tables, also for keys that look like indexes or built-ins", () => {
  expect(setAt({}, "/keys/1/queue", "a")).toEqual({ keys: { 1: { queue: "a" } } });
  expect(setAt({}, "/a/b", undefined)).toEqual({});
  expect(getAt({}, "/constructor")).toBeUndefined();
});

test("edits of different fields are both kept, and one of the same field is reported", () => {
  const base = { face: { title: "a" }, queue: "q", origins: ["x"] };
  expect(merge(base, { face: { title: "b" }, origins: ["x"] }, { ...base, face: { title: "a", greeting: "hi" } }))
    .toEqual({ value: { face: { title: "b", greeting: "hi" }, origins: ["x"] }, conflicts: [] });
  expect(merge(base, { ...base, origins: ["y"] }, { ...base, origins: ["z"] })).toEqual({ value: { ...base, origins: ["y"] }, conflicts: ["/origins"] });
});

test("TOML has plain keys before its lists of tables, and text stays text", () => {
  expect(toToml({ rule: [{ name: 'a"\n[[x]]', about: undefined, forbid: { phrases: ["滚"] } }], phrases: { "a b": [] } }))
    .toBe('phrases = { "a b" = [] }\n\n[[rule]]\nname = "a\\"\\n[[x]]"\nforbid = { phrases = ["滚"] }\n');
});

test("a free name keeps its extension", () => expect(freeName("faq.csv", ["faq.csv", "faq-2.csv"])).toBe("faq-3.csv"));
