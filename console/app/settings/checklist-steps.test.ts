import { expect, test } from "vitest";
import { stepsOf, type TenantState } from "./checklist-steps";
import type { Resource } from "./resources/draft";

const resource = (kind: string, more: Partial<Resource>): Resource => ({ kind, name: "one", source: "api", settings: {}, secrets: [], files: {}, warnings: [], etag: "", ...more });
const fresh: TenantState = { resources: [resource("inbox", { source: "file", settings: { origins: [] } })], agents: [], policy: {}, replies: 0, hasContacts: false };
const step = (id: string, state: Partial<TenantState>) => stepsOf({ ...fresh, ...state }).find((one) => one.id === id);

test("a new installation has done nothing, and is not led to its read-only inbox", () => {
  expect(stepsOf(fresh).filter((one) => one.done)).toEqual([]);
  expect(step("widget", {})?.path).toEqual(["widget", "new", "inbox"]);
});

test("an AI agent is not a team", () => {
  const agents = (skills: object) => [{ skills, disabled: false }] as TenantState["agents"];
  expect([{ ai: 10 }, {}].map((skills) => step("team", { agents: agents(skills) })?.done)).toEqual([false, true]);
});

test("a mailbox counts once its sign-in is finished", () => {
  const settings = { oauth: { refresh_token_file: "refresh" } };
  expect(step("email", { resources: [resource("email", { settings })] })).toMatchObject({ done: false, stuck: true, path: ["email", "email", "one"] });
  expect(step("email", { resources: [resource("email", { settings, secrets: ["refresh"] })] })?.done).toBe(true);
});
