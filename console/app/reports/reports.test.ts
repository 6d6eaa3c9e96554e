import { expect, test } from "vitest";
import { searchFor } from "./links";
import { metricLabel } from "./messages";
import { changeOf, inOpeningHours, outboundColumns, SUBJECTS } from "./metrics";
import { periodBefore, presetPeriod } from "./period";
import { nextStart, type Report, type Row, timelineOf } from "./timeline";

const at = (local: string): number => new Date(local).getTime();
const iso = (local: string): string => new Date(local).toISOString();
const report = (rows: Row[], current = true): Report => ({ from: iso("2026-03-02T00:00"), to: iso("2026-03-06T00:00"), current, rows, total: {} });
const rows = [
  { start: iso("2026-03-02T00:00"), queue: "a", offered: 90, answered_within: 90, answered: 90, asa_s: 10 },
  { start: iso("2026-03-02T00:00"), queue: "b", offered: 10, answered_within: 0, answered: 10, asa_s: 110 },
];

test("presets follow the calendar", () => {
  const now = at("2028-03-15T10:00");
  expect(presetPeriod("last-7", now)).toEqual({ from: "2028-03-09", to: "2028-03-15" });
  expect(presetPeriod("this-month", now)).toEqual({ from: "2028-03-01", to: "2028-03-15" });
  expect(presetPeriod("last-month", now)).toEqual({ from: "2028-02-01", to: "2028-02-29" });
});

test("a morning is compared with a morning, and whole days with whole days", () => {
  const now = at("2026-03-15T10:00");
  expect(periodBefore({ from: "2026-03-15", to: "2026-03-15" }, now)).toEqual({ from: iso("2026-03-14T00:00"), to: iso("2026-03-14T10:00") });
  expect(periodBefore({ from: "2026-03-08", to: "2026-03-10" }, now)).toEqual({ from: iso("2026-03-05T00:00"), to: iso("2026-03-08T00:00") });
  expect(periodBefore({ from: "2026-04-01", to: "2026-04-02" }, now)).toBeUndefined();
});

test("rates and means are weighted by their counts", () => {
  const timeline = timelineOf(report(rows), "day", at("2026-03-03T12:00"));
  expect(timeline.shares("answered_within", "offered")).toEqual([0.9, null, null, null]);
  expect(timeline.means("asa_s", "answered")[0]).toBe(20);
  expect(timeline.pick("asa_s", (row) => row.queue === "b")).toEqual([110, null, null, null]);
});

test("a quiet day is zero, but the future and what the history lacks are not", () => {
  expect(timelineOf(report(rows), "day", at("2026-03-03T12:00")).sums("offered")).toEqual([100, 0, null, null]);
  expect(timelineOf(report(rows, false), "day", at("2026-03-03T12:00")).sums("offered")).toEqual([100, null, null, null]);
});

test("weeks start on Monday, and months on their first day", () => {
  expect(nextStart(at("2026-03-08T09:00"), "week")).toBe(at("2026-03-09T00:00"));
  expect(nextStart(at("2026-01-31T00:00"), "month")).toBe(at("2026-02-01T00:00"));
  expect(nextStart(at("2026-01-31T09:14"), "15m")).toBe(at("2026-01-31T09:15"));
});

test("a rate changes in points, a shorter wait is good, and an unknown figure has no change", () => {
  expect(changeOf({ name: "", unit: "share", better: 1 }, 0.7, 0.8)).toEqual({ direction: -1, size: 10, tone: "bad" });
  expect(changeOf({ name: "", unit: "seconds", better: -1 }, 10, 25)).toEqual({ direction: -1, size: 15, tone: "good" });
  expect(changeOf({ name: "", unit: "count", better: 0 }, 10, 5)?.tone).toBe("plain");
  expect(changeOf({ name: "", unit: "share", better: 1 }, 0.7, null)).toBeUndefined();
});

test("a row leads to its own interval and agent, or nowhere", () => {
  const row = { start: iso("2026-03-03T00:00"), agent: "4", removed: "2026-03-04T00:00:00Z" };
  expect(searchFor("agents", row, { queue: "a" }, "day", report([]))).toEqual({
    queue: "a", agent: "4", counted: "handled", agent_at: "2026-03-03T23:59:59.999Z", from: iso("2026-03-03T00:00"), to: iso("2026-03-04T00:00"),
  });
  expect(searchFor("queues", { queue: null }, {}, undefined, report([]), "open")).toEqual({ no_queue: "true", counted: "open" });
  expect(searchFor("queues", { queue: "a" }, {}, undefined, report([]), "transfers")).toBeUndefined();
  expect(searchFor("tags", { tag: null }, {}, undefined, report([]))).toBeUndefined();
  expect(searchFor("stays", { queue: "a" }, {}, undefined, report([]))).toBeUndefined();
});

test("outbound work has its columns only where there is any", () => {
  expect(outboundColumns({ handled: 3, dialled: 0, outbound_aht_s: null })).toEqual([]);
  expect(outboundColumns({ dialled: 1 }).map(({ name }) => metricLabel(name))).toEqual(["Outbound calls", "Outbound connected", "Outbound handled", "Outbound handle time"]);
});

test("every metric has a label", () => {
  const names = Object.values(SUBJECTS).flatMap(({ headlines, columns }) => [...headlines, ...columns].map(({ name }) => inOpeningHours(name)));
  expect(names.filter((name) => metricLabel(name).startsWith("metric-"))).toEqual([]);
});
