// Where a customer's page goes after a merge is undone.

import { expect, test, vi } from "vitest";
import { idAfterUnmerge } from "./api";
import type { Customer } from "./record";

const GET = vi.hoisted(() => vi.fn());
vi.mock("../api/session", () => ({ staff: { GET }, inTenant: (path: object) => path }));

function after(status: number, known: Partial<Customer>): Promise<string | undefined> {
  GET.mockResolvedValue({ response: new Response(null, { status }), ...(status === 200 ? { data: {} } : { error: { status } }) });
  return idAfterUnmerge({ id: "7", state: "saved", emails: [], phones: [], ...known } as Customer);
}

test("a record that ended with the merge is followed by its address or number", async () => {
  expect(await after(404, { emails: ["max@example.com"] })).toBe("max@example.com");
  expect(await after(404, { phones: ["+442079460123"] })).toBe("tel:+442079460123");
  expect(await after(404, {})).toBeUndefined();
});

test("a record that remains, or cannot be read just now, keeps its id", async () => {
  expect(await after(200, { emails: ["max@example.com"] })).toBe("7");
  expect(await after(503, {})).toBe("7");
});
