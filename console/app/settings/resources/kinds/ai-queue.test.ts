import { expect, test } from "vitest";
import { addAiQueue, followPeopleQueue, prepareRouting, restoreDefaultQueue } from "./ai-queue";

const support = { name: "support", wrap_up: "15s" };
const assistant = { name: "assistant", wrap_up: "15s", step: [{ name: "ai", who: "ai" }, { name: "people", who: "not ai" }] };
const policy = { default_queue: "assistant", queue: [support, assistant] };

test("the default queue goes back to people only from an AI agent's queue, and only to one that exists", () => {
  expect(restoreDefaultQueue(policy, "support")).toEqual([{ path: "/default_queue", value: "support" }]);
  expect([restoreDefaultQueue(policy, "gone"), restoreDefaultQueue({ ...policy, default_queue: "sales" }, "support")]).toEqual([[], []]);
});

test("an AI agent's queue follows the people's queue, except where it was set apart", () => {
  const after = { name: "support", hours: "office", closed: "wait" };
  const wrapUp = { path: "/queue/1/wrap_up", value: null };
  expect(followPeopleQueue(policy, support, after)).toEqual([wrapUp, { path: "/queue/1/hours", value: "office" }, { path: "/queue/1/closed", value: "wait" }]);
  expect(followPeopleQueue({ queue: [support, { ...assistant, hours: "late" }] }, support, after)).toEqual([wrapUp]);
});

test("hand-over queues are closed to an AI agent, and with the first one so is every step for anyone", () => {
  const sales = { name: "sales", step: [{ name: "skilled", requires: { sales: 5 } }, { name: "some", who: "thai or not sales" }, { name: "anyone" }] };
  const open = { skills: ["ai"], queue: [sales, support, assistant] };
  const closed = [{ path: "/queue/0/step/1/who", value: "(thai or not sales) and not ai" }, { path: "/queue/0/step/2/who", value: "not ai" }];
  expect(prepareRouting(open, { people: "sales" }, false)).toEqual(closed);
  expect(prepareRouting(open, { people: "sales" }, true)).toEqual([...closed, { path: "/queue/1/step", value: [{ name: "people", who: "not ai" }] }]);
  expect(prepareRouting(open, { queues: { price: "sales" }, skills: { sales: 5 } }, false)).toEqual([{ path: "/queue/0/step/0/who", value: "not ai" }, closed[1]]);
});

test("an AI agent that was full may still take a waiting customer", () => {
  const later = (step: object[]): unknown => (addAiQueue({ queue: [{ name: "support", step }] }, "support", { en: "AI", zh: "AI" })[1].value as { step: unknown[] }).step.slice(1);
  expect(later([])).toEqual([{ name: "people" }]);
  expect(later([{ name: "a", requires: { sales: 5 }, lasts: "9s" }])).toEqual([{ name: "a", lasts: "9s", who: "sales >= 5 or ai" }]);
});
