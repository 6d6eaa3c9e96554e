import { expect, test } from "vitest";
import { type Trend, valuesOf, withSample } from "./trend";

const sampled = (...samples: [atMs: number, n: number][]): Trend<"n"> =>
  samples.reduce<Trend<"n"> | undefined>((trend, [at, n]) => withSample(trend, at, { n }, 1000, 6), undefined)!;

test("each step keeps its newest sample, and a late answer leaves no gap", () => {
  expect(valuesOf(sampled([0, 1], [900, 2], [1000, 3], [3100, 4]), "n")).toEqual([2, 3, 3, 4]);
});

test("a silence is a gap and not zero", () => {
  expect(valuesOf(sampled([0, 1], [4000, 2]), "n")).toEqual([1, null, null, null, 2]);
});

test("it forgets what is too old, and starts again if the clock goes back", () => {
  expect(sampled([0, 1], [5000, 2], [6000, 3]).times).toEqual([1000, 2000, 3000, 4000, 5000, 6000]);
  expect(valuesOf(sampled([9000, 1], [1000, 2]), "n")).toEqual([2]);
});
