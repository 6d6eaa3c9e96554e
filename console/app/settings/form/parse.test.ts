import { expect, test } from "vitest";
import { parseDuration, parseHours, parseNumber } from "./parse";

test.each([
  ["30秒", "30s"], ["３０ 秒", "30s"], ["5分钟", "5min"], ["1小时30分", "90min"], ["半小时", "30min"], ["1.5 Hours", "90min"], ["1h 30m", "90min"],
  ["2:30", "150s"], ["7天", "7d"], ["2 years", "730d"], ["120s", "2min"], ["250ms", "250ms"], ["0", "0s"],
  ["30", null], ["-5s", null], ["5 months", null], ["soon", null], ["", null], ["1..5s", null],
])("the duration %s is %s", (typed, expected) => expect(parseDuration(typed)).toBe(expected));

test("a bare number counts in the field's unit", () => expect(parseDuration("９０", "d")).toBe("90d"));

test.each([
  ["9:00-17:00", "09:00-17:00"], ["９：００～１７：３０", "09:00-17:30"], ["9-12，1pm to 5:30 pm", "09:00-12:00, 13:00-17:30"],
  ["上午9点至下午5点半", "09:00-17:30"], ["0900–1700", "09:00-17:00"], ["22:00-6:00", "22:00-06:00"], ["18-0", "18:00-24:00"], ["全天", "00:00-24:00"],
  ["休息", ""], ["", ""], ["9-5", null], ["9:60-17:00", null], ["9-25", null], ["9", null], ["9-12-15", null],
])("the hours %s are %s", (typed, expected) => expect(parseHours(typed)).toBe(expected));

test.each([["１，０００", 1000], ["80%", 80], ["0。5", 0.5], ["-3", -3], ["1,5", null], ["1e3", null], ["", null]])(
  "the number %s is %s", (typed, expected) => expect(parseNumber(typed)).toBe(expected),
);
