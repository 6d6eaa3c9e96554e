import { expect, test, vi } from "vitest";
import { followTenant, type Grant, pickedTenant, staffGrant, tenant, tenantsAbroad } from "./session";

test("the console leaves for another region only by a choice, or when it has no tenant here", () => {
  const leave = vi.spyOn(location, "replace").mockImplementation(() => {});
  const refusal = { type: "/problems/wrong-region", status: 421, location: "https://eu.example.com" };
  staffGrant.value = { token: "t", me: { tenants: [1, 2] } } as Grant;
  tenant.value = 2;
  expect([followTenant(refusal, 1), followTenant(refusal, 2), tenantsAbroad.value]).toEqual([false, false, [2]]);
  expect(leave).not.toHaveBeenCalled();
  pickedTenant.value = 2;
  expect(followTenant(refusal, 2)).toBe(true);
  tenant.value = 1;
  expect(followTenant(refusal, 1)).toBe(true);
  expect(leave.mock.calls.map(([address]) => address)).toEqual([2, 1].map((id) => `https://eu.example.com/?tenant=${id}`));
});
