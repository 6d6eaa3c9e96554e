import { expect, test } from "vitest";
import { METRICS, scaled, switched, verdictOf, whatIf } from "./forecast";

test("a change is clear only if its range excludes zero", () => {
  const verdicts = (low: number, median: number, high: number) => METRICS.map((metric) => verdictOf(metric, { low, median, high }));
  expect(verdicts(1, 2, 3)).toEqual([undefined, "better", "worse", "worse", "worse"]);
  expect(verdicts(0, 2, 3)).toEqual([undefined, "unclear", "unclear", "unclear", "unclear"]);
});

test("a preview rounds up to minutes, ends with the hour, and switches a running plan off", () => {
  const plan = { name: "rush", on: false, rules: [] };
  const minutes = [switched(plan, 61), switched(plan, 86_400), switched({ ...plan, on: true })].map((one) => one?.peak_plans?.rush);
  expect(minutes).toEqual([2, 60, 0]);
});

test("more traffic scales stated rates too", () => {
  expect(scaled({ percent: 200, from_minute: 5, per_hour: { sales: 40 } }, 150)).toEqual({ percent: 300, from_minute: 5, per_hour: { sales: 60 } });
});

test("a forecast that nobody wants any more is not requested", async () => {
  await expect(whatIf({}, AbortSignal.abort("left"))).rejects.toBe("left");
});
