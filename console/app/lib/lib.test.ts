import { expect, test } from "vitest";
import { count, duration, percent } from "./format";
import { messages } from "./language";
import { hrefOf, parseRoute } from "./route";
import { fitting, visible, visibleName, waitMessage } from "./text";

test("an address gives back what was put into it", () => {
  const { section, parts, query } = parseRoute(hrefOf(["customers", "a/b?c"], { q: "50% & 茶", empty: "", zero: 0 }));
  expect([section, parts, [...query]]).toEqual(["customers", ["a/b?c"], [["q", "50% & 茶"], ["zero", "0"]]]);
  expect([parseRoute("#token=x").section, parseRoute("#/%zz").section]).toEqual(["", "%zz"]);
});

test("what was not measured is not zero", () => {
  expect([count(null), percent(undefined), duration(null), count(0)]).toEqual(["–", "–", "–", "0"]);
  expect([duration(59_600), duration(3_845_000), percent(0.8049)]).toEqual(["1:00", "1:04:05", "80.5%"]);
});

test("characters that reorder or hide text become visible, and those that belong stay", () => {
  expect(visible("a\u202Eb\u200Bc\0")).toBe("a[U+202E]b[U+200B]c\u2400");
  for (const text of ["\u{1F469}\u200D\u{1F4BB}", "\u0645\u06CC\u200C\u062E", "\u2764\uFE0F"]) expect(visible(text)).toBe(text);
  expect(visibleName("Mei\n\tLin")).toBe("Mei Lin");
});

test("the marks of the page's own messages do not become symbols, and a stranger's do", () => {
  const file = "answer = Answer { $number }\nremove = Remove { $name }";
  const t = messages({ en: file, zh: file });
  expect(visibleName(`${t("remove", { name: t("answer", { number: 1 }) })} · x`)).toBe("Remove Answer 1 · x");
  expect(visible(t("remove", { name: "a\u202Eb" }))).toBe("Remove a[U+202E]b");
  expect(visible("Ad\u2068m\u2069in")).toBe("Ad[U+2068]m[U+2069]in");
});

test("a text is cut between characters", () => {
  expect(fitting("茶壶", 5)).toEqual({ text: "茶", bytes: 3, whole: false });
});

test("a wait is rounded outwards", () => {
  expect(waitMessage({ p50: 119_000, p90: 121_000 })).toEqual(["wait-between", { from: 1, to: 3 }]);
  expect(waitMessage(null)).toEqual(["wait-unknown"]);
});
