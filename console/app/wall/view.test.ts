import { expect, test } from "vitest";
import { gradeOf, overallLevel, type QueueRow } from "../ui/service-level";
import { showsToday, statusOf } from "./view";

const queue = (served_within: number, offered: number, more: Partial<QueueRow> = {}, target_percent = 80): QueueRow =>
  ({ name: "q", waiting: 0, service_level: { within_ms: 20_000, target_percent, offered, served: offered, served_within }, ...more });
const agents = { ready: 5, busy: 5 };

test("a service level of 10 % is never normal, even with an empty queue and idle agents", () => {
  expect(statusOf({ queues: [queue(10, 100)], agents })).toBe("far-below-target");
  expect(statusOf({ queues: [queue(1, 10), queue(990, 1000)], agents })).toBe("below-target");
  expect(statusOf({ queues: [queue(10, 100, {}, 5)], agents })).not.toBe("normal");
});

test("it is normal on target, and before anybody has come", () => {
  expect(statusOf({ queues: [queue(80, 100)], agents })).toBe("normal");
  expect(statusOf({ queues: [queue(0, 0)], agents: {} })).toBe("normal");
});

test("waiting customers count before the service level has noticed them", () => {
  expect(statusOf({ queues: [queue(9, 10, { waiting: 1, longest_wait_ms: 60_000 })], agents })).toBe("busy");
  expect(statusOf({ queues: [queue(9, 10, { waiting: 31 })], agents })).toBe("overloaded");
  expect(statusOf({ queues: [queue(9, 10, { waiting: 1 })], agents: { paused: 3 } })).toBe("unstaffed");
});

test("totals of earlier days are not the headlines", () => {
  const view = { queues: [queue(0, 0, { today: { answered: 1, abandoned: 0 } })], agents, log_time: Date.UTC(2026, 10, 15, 12) };
  expect(showsToday({ ...view, counted_since: Date.UTC(2026, 10, 1) })).toBe(true);
  expect(showsToday({ ...view, counted_since: view.log_time })).toBe(false);
  expect(showsToday({ ...view, queues: [queue(0, 0)], counted_since: 1 })).toBe(false);
});

test("the overall target follows the contacts, so an idle queue does not lower it", () => {
  const overall = overallLevel([queue(85, 100, {}, 90), queue(0, 0, {}, 50)]);
  expect([overall.target_percent, gradeOf(overall)]).toEqual([90, "warn"]);
  expect(gradeOf(overallLevel([]))).toBe("plain");
});
