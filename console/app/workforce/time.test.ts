import { expect, test } from "vitest";
import { setClock } from "../api/session";
import { addDays, clock, dayLabel, dayOf, dayTime, mondayOf, times } from "./time";

const at = Date.parse;

test("a time reads as in the plan's zone", () => {
  expect([clock(at("2027-03-27T16:30Z"), "Asia/Shanghai"), dayOf(at("2027-03-27T16:30Z"), "Asia/Shanghai")]).toEqual(["00:30", "2027-03-28"]);
  expect(dayOf(at("2027-01-01T03:00Z"), "America/New_York")).toBe("2026-12-31");
});

test("a night shift names the next day, also when the clocks change", () => {
  expect(times(at("2027-03-27T21:00Z"), at("2027-03-28T05:00Z"), "Europe/Berlin")).toBe("22:00–07:00 +1");
  expect(times(at("2027-03-27T15:00Z"), at("2027-03-27T23:00Z"), "Europe/Berlin")).toBe("16:00–24:00");
});

test("a week starts on Monday", () => {
  expect(["2027-03-22", "2027-03-28", "2027-03-29"].map(mondayOf)).toEqual(["2027-03-22", "2027-03-22", "2027-03-29"]);
  expect(addDays("2028-02-28", 2)).toBe("2028-03-01");
});

test("a date that is far from today has its year", () => {
  setClock(at("2026-12-31T12:00Z"));
  expect(["2027-01-04", "2028-07-03", "2026-03-02"].map(dayLabel)).toEqual(["Mon, Jan 4", "Mon, Jul 3, 2028", "Mon, Mar 2, 2026"]);
  expect(dayTime(at("2028-07-03T09:00Z"), "UTC")).toContain("2028");
});
