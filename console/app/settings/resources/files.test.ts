import { expect, test } from "vitest";
import { entryName } from "./files";

test("every file name has one valid entry name of its own", () => {
  const long = "常见问题".repeat(20);
  const given = ["常见问题.csv", "售后.csv", "my faq.csv", "my-faq.csv", "售后（新）.csv", "售后【新】.csv", `${long}甲.csv`, `${long}乙.csv`, "🙂.csv", ".csv"];
  const names = given.map((name) => entryName(name));
  expect(names[0]).toBe("常见问题.csv");
  expect(new Set(names).size).toBe(given.length);
  for (const name of names) {
    expect(name).toMatch(/^[\p{L}\p{N}_-]+\.csv$/u);
    expect(new TextEncoder().encode(name).length).toBeLessThanOrEqual(100);
    expect(entryName(name)).toBe(name);
  }
  expect(entryName("cafe\u0301.CSV")).toBe("café.csv");
  expect(entryName("own.toml", "own.toml")).not.toBe("own.toml");
});

test("a name keeps its dots, unless the file is stored under another", () => {
  expect(entryName("shop.en.toml")).toBe("shop.en.toml");
  expect(entryName("shop.en.toml", undefined, ["shop-en-1bialai.toml"])).toBe("shop-en-1bialai.toml");
  expect(entryName(".shop.toml")).toMatch(/^shop-/);
});
