import { expect, test } from "vitest";
import { check, choicesOf, destination, explain } from "./rules";

const choices = (...memberships: [number | null, string][]): string[] =>
  choicesOf(memberships.map(([tenant, role]) => ({ tenant, role }))).map(({ main, inbox }) => `${main.role} ${main.tenant} inbox ${inbox?.tenant}`);

test("a team lead has one choice, which includes the inbox of that team only", () => {
  expect(choices([1, "supervisor"], [1, "agent"])).toEqual(["supervisor 1 inbox 1"]);
  expect(choices([1, "supervisor"], [2, "agent"])).toEqual(["supervisor 1 inbox undefined", "agent 2 inbox 2"]);
});

test("a role in all teams includes an inbox unless there are several", () => {
  expect(choices([null, "admin"], [2, "agent"])).toEqual(["admin null inbox 2"]);
  expect(choices([null, "admin"], [1, "agent"], [2, "agent"])).toHaveLength(3);
});

test("the address that was asked for is kept where the person can use it", () => {
  expect(destination("console/#/reports?queue=a", { staff: "s" })).toEqual(["console", "#/reports?queue=a"]);
  expect(destination("console/#/reports", { desk: "d" })).toEqual(["desk", ""]);
  expect(destination("desk/#/inbox/7", { staff: "s", desk: "d" })).toEqual(["desk", "#/inbox/7"]);
  expect(destination("desk/", { staff: "s" })).toEqual(["desk", ""]);
  expect(destination(null, { staff: "s" }, true)).toEqual(["console", "#/settings/start"]);
  expect(destination("wall/", { staff: "s" })).toEqual(["wall", ""]);
});

test.each(["//elsewhere.example/", "../console/", "console/#token=x", "javascript:1"])("%s is no destination", (asked) => {
  expect(destination(asked, { staff: "s" })).toEqual(["console", ""]);
});

test("passwords are measured in bytes", () => {
  const failure = (text: string, repeat = text) => check("invitation", { new: text, repeat })?.id;
  expect([failure("潮闸潮闸"), failure("short"), failure("潮".repeat(43)), failure("long enough", "another")]).toEqual([undefined, "error-short", "error-long", "error-differs"]);
});

test("a refusal names the field to correct", () => {
  expect(explain({ status: 401 }, false)).toEqual({ id: "error-refused", field: "password" });
  expect(explain({ status: 409 }, true)).toEqual({ id: "error-taken", field: "login" });
  expect(explain({ status: 429, retry_after_ms: 1_200 }, false).args).toEqual({ seconds: 2 });
  expect(explain({ status: 429, retry_after_ms: 590_000 }, false)).toEqual({ id: "error-rate-minutes", args: { minutes: 10 } });
  expect(explain({ type: "unreachable" }, false).id).toBe("error-network");
});
