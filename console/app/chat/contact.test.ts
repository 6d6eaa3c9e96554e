import { expect, test } from "vitest";
import { waitMessage } from "../lib/text";
import type { Item } from "../transcript/item";
import { readable } from "./brand";
import { forCustomer, isContinued, stageOf } from "./contact";

const numbered = (...items: Partial<Item>[]): Item[] => items.map((item, at) => ({ n: at + 1, at: 5, kind: "customer", ...item }));
const numbers = (items: Item[]): number[] => items.map((item) => item.n);

test("a chat that the customer has ended goes on with its answer, and so does one with a ticket's reply", () => {
  const left = numbered({ kind: "began" }, { kind: "queued" }, {}, { kind: "customer_ended_chat" }, { kind: "assigned" }, { kind: "agent" }, { kind: "ended" }, { kind: "agent" });
  const after = (count: number): unknown => [stageOf(left.slice(0, count)), isContinued(left.slice(0, count))];
  expect([3, 4, 5, 6, 7, 8].map(after)).toEqual([["waiting", false], ["ended", true], ["ended", true], ["serving", false], ["ended", false], ["ended", true]]);
});

test("the stage follows the last item that changes it", () => {
  const items = numbered({ kind: "began" }, { kind: "queued" }, { kind: "assigned" }, {}, { kind: "transferred" }, { kind: "ended" });
  expect([0, 1, 2, 3, 4, 5, 6].map((count) => stageOf(items.slice(0, count)))).toEqual(["none", "bot", "waiting", "serving", "serving", "waiting", "ended"]);
});

test("waking is no news unless another agent takes the conversation", () => {
  const [queued, lin] = [{ kind: "queued" }, { kind: "assigned", seat: "1" }];
  expect(numbers(forCustomer(numbered({ kind: "began" }, queued, lin, queued, lin, queued, { kind: "assigned", seat: "2" })))).toEqual([1, 2, 3, 7]);
});

test("a refusal stands after the message that it answers", () => {
  expect(numbers(forCustomer(numbered({ kind: "ended", exit: "refused" }, {}, { at: 9 })))).toEqual([2, 1, 3]);
});

test("a brand colour changes only where it could not be read", () => {
  expect([readable("#00677f", false), readable("#ffcc00", true)]).toEqual(["#00677f", "#ffcc00"]);
  expect(readable("#ffffff", false)).toMatch(/^#([56].)\1\1$/);
  expect(readable("#000000", true)).toMatch(/^#(a.)\1\1$/);
});

test.each([
  [null, ["wait-unknown"]],
  [{ p50: 1_000, p90: 60_000 }, ["wait-soon"]],
  [{ p50: 1_000, p90: 60_001 }, ["wait-within", { to: 2 }]],
  [{ p50: 59_999, p90: 120_000 }, ["wait-within", { to: 2 }]],
  [{ p50: 60_000, p90: 120_000 }, ["wait-between", { from: 1, to: 2 }]],
  [{ p50: 120_000, p90: 120_000 }, ["wait-between", { from: 2, to: 3 }]],
  [{ p50: 95_000, p90: 210_000 }, ["wait-between", { from: 1, to: 4 }]],
])("a wait is rounded outwards, or not told: %j", (wait, message) => {
  expect(waitMessage(wait)).toEqual(message);
});
