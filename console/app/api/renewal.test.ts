import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { keepRenewing } from "./renewal";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("renews at half of the session's life, retries a failure, and stops for a token that is no session", async () => {
  const renew = vi.fn().mockResolvedValueOnce(60).mockRejectedValueOnce(new Error()).mockResolvedValue(null);
  keepRenewing(renew);
  for (const [ms, calls] of [[29_000, 1], [1_000, 2], [5_000, 3], [700_000, 3]]) {
    await vi.advanceTimersByTimeAsync(ms);
    expect(renew).toHaveBeenCalledTimes(calls);
  }
});

test("renews as soon as the computer wakes", async () => {
  const renew = vi.fn().mockResolvedValue(28_800);
  keepRenewing(renew);
  await vi.advanceTimersByTimeAsync(1_000);
  vi.setSystemTime(Date.now() + 3_600_000);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(renew).toHaveBeenCalledTimes(2);
});
