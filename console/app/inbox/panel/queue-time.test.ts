import { expect, test } from "vitest";
import { queueTime } from "./queue-time";

const timeOf = (story: string): number | undefined => queueTime(story.split(", ").map((step) => ({ kind: step.split(" ")[0] ?? "", at: Number(step.split(" ")[1]) })));

test("queue time leaves out handling and snoozes", () => {
  expect(timeOf("began 0, queued 0, assigned 5, pending 60, woken 900, queued 900, assigned 902")).toBe(7);
  expect(timeOf("began 0, queued 0, queued 3, assigned 5, transferred 60, queued 60, assigned 63")).toBe(8);
});

test("it is that of the current contact, and unknown for one that never waited", () => {
  expect(timeOf("began 0, queued 0, assigned 5, ended 9, began 20, queued 20, assigned 21")).toBe(1);
  expect(timeOf("began 0, pending 0")).toBeUndefined();
});
