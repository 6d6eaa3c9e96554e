import { expect, test } from "vitest";
import { nextEvent } from "./next-event";

test("the desk follows a shift from its start, through its break, to the next shift", () => {
  const shifts = [
    { start_ms: 10, end_ms: 40, activities: [{ kind: "meal" as const, start_ms: 20, end_ms: 30 }] },
    { start_ms: 60, end_ms: 90, activities: [] },
  ];
  const seen = [0, 10, 20, 30, 40, 90].map((nowMs) => nextEvent(shifts, nowMs)).map((event) => event && `${event.what} ${event.atMs}`);
  expect(seen).toEqual(["start 10", "activity 20", "return 30", "end 40", "start 60", undefined]);
});
