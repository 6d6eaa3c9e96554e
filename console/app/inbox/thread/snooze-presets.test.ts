import { expect, it } from "vitest";
import { snoozePresets } from "./snooze-presets";

function ends(from: Date): Record<string, Date | undefined> {
  return Object.fromEntries(snoozePresets(from.getTime()).map(({ id, forMs }) => [id, forMs ? new Date(from.getTime() + forMs) : undefined]));
}

it("snoozes until the morning of tomorrow and of the next Monday", () => {
  expect(ends(new Date(2030, 0, 31, 23, 30))).toEqual({
    reply: undefined,
    hour: new Date(2030, 1, 1, 0, 30),
    later: new Date(2030, 1, 1, 2, 30),
    tomorrow: new Date(2030, 1, 1, 9),
    week: new Date(2030, 1, 4, 9),
  });
});

it("counts a week from a Monday, and a day from a Sunday", () => {
  expect([ends(new Date(2030, 1, 4, 8)).week, ends(new Date(2030, 1, 3, 8)).week]).toEqual([new Date(2030, 1, 11, 9), new Date(2030, 1, 4, 9)]);
});
