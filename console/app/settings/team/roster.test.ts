import { expect, it } from "vitest";
import { type Agent, draftOf, peopleOf, type Role, tenantFor, type User } from "./roster";

const agent = (seat: string, name: string, skills = {}): Agent =>
  ({ seat, name, skills, units: 3, cost_ms: 0, disabled: false, etag: "", attributes: {}, presence: "signed_out" });
const user = (login: string, role: Role, tenant: number | null, seat: string | null = null): User =>
  ({ login, role, tenant, seat, seats: [], other_roles: [], etag: "", has_password: true, has_totp: false });

it("lists everybody once, by name, with AI agents last", () => {
  const agents = [agent("1", "Temp 10"), agent("2", "Temp 9"), agent("3", "Assistant", { ai: 1 })];
  const people = peopleOf(agents, [user("nine", "supervisor", 1, "2"), user("left", "agent", 1), user("owner", "admin", null)]);
  expect(people.map(({ name, user: one }) => [name, one?.login])).toEqual([
    ["left", "left"], ["owner", "owner"], ["Temp 9", "nine"], ["Temp 10", undefined], ["Assistant", undefined],
  ]);
});

it("keeps an administrator of all tenants one person, and of all tenants, when they take conversations", () => {
  const owner = { ...user("owner", "admin", null), seats: [{ tenant: 7, seat: "2" }] };
  const [person, ...others] = peopleOf([agent("2", "Ada")], [owner], 7);
  expect([person.name, person.user, others]).toEqual(["Ada", owner, []]);
  expect(tenantFor(draftOf(person), owner, 7, null)).toBeNull();
  expect(peopleOf([agent("2", "Somebody else")], [owner], 8)).toHaveLength(2);
});

it("does not give a supervisor the role of an agent just for their record", () => {
  const [person] = peopleOf([agent("2", "Sue")], [user("sue", "supervisor", 1, "2")]);
  expect(draftOf(person).takes).toBe(false);
  expect(draftOf({ ...person, user: undefined }).takes).toBe(true);
});

it("widens or narrows a user's reach only with their role", () => {
  const reach = (role: Role, takes: boolean, before?: User) => tenantFor({ role, takes }, before, 7, null);
  expect(reach("admin", false)).toBeNull();
  expect(reach("admin", true)).toBe(7);
  expect(reach("admin", false, user("a", "admin", 7))).toBe(7);
  expect(reach("viewer", false, user("v", "viewer", null))).toBeNull();
  expect(tenantFor({ role: "admin", takes: false, hasAgent: true }, user("s", "supervisor", 7, "2"), 7, null)).toBe(7);
  expect(reach("supervisor", false, user("a", "admin", null))).toBe(7);
});
