// The count of idle people.

import { expect, test, vi } from "vitest";
import { countIdlePeople } from "./idle";

const idle = vi.hoisted(() => ({ agents: [] as { ai: boolean }[] }));
vi.mock("../ui/names", () => ({
  readLive: ({ offset, limit }: { offset: number; limit: number }) => Promise.resolve({ agents: idle.agents.slice(offset, offset + limit), of: idle.agents.length }),
}));

test("AI agents are not counted, on whichever page they stand", async () => {
  idle.agents = [{ ai: true }];
  expect(await countIdlePeople()).toBe(0);
  idle.agents = Array.from({ length: 250 }, (_, at) => ({ ai: at === 0 || at === 249 }));
  expect(await countIdlePeople()).toBe(248);
});
