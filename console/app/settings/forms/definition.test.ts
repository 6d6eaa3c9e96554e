import { expect, test } from "vitest";
import { classesToAdd, type Definition, fitted, renamed, resultFields } from "./definition";

const form: Definition = {
  start_in: ["support"],
  danger: { queue: "nurses", class: "emergency" },
  question: [{ id: "order" }, { id: "why", ask: { en: "Why {order}?" }, choices: [{ id: "order" }], when: [{ field: "order", given: true }] }],
  rule: [{ queue: "support", class: "urgent", when: [{ days_since: "tool.sent", above: 3 }], say: { en: "{tool.status} since {tool.sent}" } }],
};
const policy = { queue: [{ name: "support" }], class: [{ name: "urgent" }] };

test("a new id reaches conditions and texts, but not a choice of the same name", () => {
  expect(renamed(form, 0, "number").question).toEqual([
    { id: "number" }, { id: "why", ask: { en: "Why {number}?" }, choices: [{ id: "order" }], when: [{ field: "number", given: true }] },
  ]);
});

test("a template keeps its priorities, and only the queues that exist", () => {
  const own = fitted(form, policy, "UTC");
  expect([own.start_in, own.danger, own.rule?.[0].queue]).toEqual([undefined, { class: "emergency" }, "support"]);
  expect(classesToAdd(own, policy).map(({ name }) => name)).toEqual(["emergency"]);
});

test("the preview asks once for each field of the result", () => expect(resultFields(form)).toEqual(["sent", "status"]));
