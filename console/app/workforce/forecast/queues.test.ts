import { expect, test } from "vitest";
import { withEntry } from "./queues";

test("an entry keeps its other values and other queues, and goes when it is emptied", () => {
  const other = { name: "mail", backlog: 0 };
  const changed = withEntry({ queues: [{ name: "chat", concurrency: 3, backlog: null }, other] }, { name: "chat", within_s: 60 });
  expect(changed.queues).toEqual([other, { name: "chat", concurrency: 3, within_s: 60, backlog: null }]);
  expect(withEntry(changed, { name: "chat", concurrency: undefined, within_s: undefined }).queues).toEqual([other]);
  expect(JSON.stringify(withEntry({ queues: [other] }, { name: "mail", backlog: undefined }))).toBe("{}");
});
