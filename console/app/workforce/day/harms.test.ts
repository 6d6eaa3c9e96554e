import { expect, test } from "vitest";
import { harms } from "./harms";

const queue = (name: string, service_level: number | null, wait_s = 10) => ({ queue: name, target: 0.8, within_s: 20, service: { offered: 9, service_level, wait_s } });

test("every queue that gets worse is named, whatever the others gain", () => {
  const before = [queue("chat", 0.5), queue("hotline", 0.6), queue("swamped", 0, 300), queue("steady", 0.8), queue("closed", 0.9)];
  const after = [queue("closed", null), queue("steady", 0.799), queue("swamped", 0, 600), queue("hotline", 0.3, 90), queue("chat", 0.96)];
  expect(harms(before, after)).toEqual([
    { queue: "hotline", metric: "service_level", before: 0.6, after: 0.3 },
    { queue: "swamped", metric: "wait_s", before: 300, after: 600 },
  ]);
});
