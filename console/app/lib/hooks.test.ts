import { act, renderHook } from "@testing-library/preact";
import { expect, test, vi } from "vitest";
import { useLoad } from "./hooks";

test("a slow answer to an earlier question is dropped", async () => {
  const answers: Record<string, (text: string) => void> = {};
  const hook = renderHook((id: string) => useLoad(() => new Promise<string>((resolve) => (answers[id] = resolve)), [id]), { initialProps: "a" });
  hook.rerender("b");
  await act(async () => (answers.b("for b"), answers.a("for a")));
  await vi.waitFor(() => expect(hook.result.current.data).toBe("for b"), 60_000);
});

test("data stays through a failed refresh", async () => {
  const load = vi.fn().mockResolvedValueOnce("first").mockRejectedValue("down");
  const hook = renderHook(() => useLoad(load, []));
  await vi.waitFor(() => expect(hook.result.current.data).toBe("first"), 60_000);
  await act(() => hook.result.current.reload());
  expect(hook.result.current).toMatchObject({ data: "first", error: "down" });
});
