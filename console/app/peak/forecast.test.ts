import { expect, test } from "vitest";
import { bestOf, METRICS, missesOf, overall, switched, targetOf, verdictOf, whatIf } from "./forecast";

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

const around = (median: number) => ({ low: median - 0.01, median, high: median + 0.01 });
const metrics = (level: number, abandonment: number, wait: number, contacts = 0) =>
  ({ service_level: around(level), abandonment: around(abandonment), mean_wait_s: around(wait), contacts: around(contacts), waiting_at_end: around(0) });
const changing = (level: number, abandonment: number, wait: number) => ({ change: { agents: 0, queues: [], steps: [], total: metrics(level, abandonment, wait) } });

test("only a switch without a clear cost is recommended, and of those the one that gains most", () => {
  const all = [changing(0, -0.5, 90), changing(0.1, 0, 0), changing(0.1, -0.1, -20), changing(0, 0, 0), changing(-0.1, 0, 0)];
  expect(all.map(overall)).toEqual(["mixed", "better", "better", "unclear", "worse"]);
  expect(bestOf(all)).toBe(all[2]);
  expect(bestOf(all.slice(3))).toBeUndefined();
});

test("the target follows the expected contacts", () => {
  const queues = [{ name: "a", ...metrics(0, 0, 0, 30) }, { name: "b", ...metrics(0, 0, 0, 10) }, { name: "c", ...metrics(0, 0, 0, 99) }];
  expect(targetOf(queues, (name) => ({ a: 90, b: 50 })[name])).toBe(0.8);
  expect(targetOf([], () => 80)).toBeUndefined();
});

test("each queue is held to its own target", () => {
  const queue = (name: string, level: number, contacts: number) => ({ name, ...metrics(level, 0, 0, contacts) });
  const queues = [queue("chat", 0.95, 900), queue("phone", 0.85, 20), queue("mail", 0.1, 50), queue("returns", 0.8, 9), queue("idle", 0, 0)];
  expect(missesOf(queues, (name) => (name === "phone" ? 90 : 80)).map(({ name }) => name)).toEqual(["mail", "phone"]);
});

test("a forecast that nobody wants any more is not requested", async () => {
  await expect(whatIf({}, AbortSignal.abort("left"))).rejects.toBe("left");
});
