import { expect, test } from "vitest";
import { place, placesIn } from "./placement";

// A capital letter is a used section, and one with `!` is on screen.
function placed(names: string, places: number): string {
  const all = names.split(" ").map((name) => ({ name, isUsed: /[A-Z]/.test(name), mustShow: name.endsWith("!") }));
  const { shown, more } = place(all, places);
  return [shown, more].map((list) => list.map((one) => one.name).join(" ")).join(" | ");
}

test("unused sections go under More, unless one is on screen", () => {
  expect(placed("A! b C d", 9)).toBe("A! C | b d");
  expect(placed("A b! C d", 9)).toBe("A b! C | d");
});

test("More takes a place only when something is under it", () => {
  expect(placed("A! B C", 3)).toBe("A! B C | ");
  expect(placed("A B C D!", 3)).toBe("A D! | B C");
});

test("a small laptop has room for an administrator's six sections and More", () => {
  expect([placesIn(1366, 657), placesIn(390, 844)]).toEqual([7, 5]);
});
