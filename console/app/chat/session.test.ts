import { beforeEach, expect, test, vi } from "vitest";

vi.mock("preact", async (original) => ({ ...(await original<object>()), render() {} }));
vi.mock("./page", () => ({ Page: () => null }));
vi.mock("./sync", () => ({ startSync: vi.fn() }));
vi.mock("./agents", () => ({ learnAgentNames() {} }));
vi.mock("./availability", () => ({ watchOtherChats() {} }));
vi.stubGlobal("fetch", async () => Response.json({}));

beforeEach(() => localStorage.clear());

/** Starts the page without a connection. Tabs share only the browser's storage. */
async function openTab(user?: string) {
  vi.resetModules();
  document.body.replaceChildren(Object.assign(document.createElement("div"), { id: "page" }));
  const { site } = await import("./site");
  site.value = { open: true, visitor: { identity: user && `h.${btoa(JSON.stringify({ sub: user }))}.s` } };
  const { startSync } = await import("./sync");
  const started = new Promise<void>((done) => vi.mocked(startSync).mockImplementation(done));
  await import("./main");
  await started;
  const { outbox, saved } = await import("./state");
  function waiting(): string[] {
    outbox.merge();
    return outbox.commands.value.map((one) => one.body.text ?? one.path);
  }
  return { ...(await import("./session")), outbox, saved, waiting };
}

test.each([false, true])("waiting messages go to the first user who signs in, and to nobody else (had a session: %s)", async (hadSession) => {
  const visitor = await openTab();
  if (hadSession) for (const key of ["visitor", "conversation"]) visitor.saved.set(key, "old");
  visitor.outbox.add("begin", { queue: "support" });
  visitor.outbox.add("message", { text: "hello" });
  visitor.saved.set("draft", "and");
  const mei = await openTab("mei");
  expect([mei.waiting(), mei.saved.get("draft")]).toEqual([["begin", "hello"], "and"]);
  for (const other of [visitor, await openTab("lin"), await openTab()]) expect([other.waiting(), other.saved.get("draft")]).toEqual([[], null]);
  expect((await openTab("mei")).waiting()).toEqual(["begin", "hello"]);
});

test("leaving an anonymous chat does not end the user's own", async () => {
  (await openTab()).outbox.add("leave");
  expect((await openTab("mei")).waiting()).toEqual([]);
});

test("refused tabs ask as one visitor, who still counts as new", async () => {
  const tabs = [await openTab(), await openTab()];
  for (const tab of tabs) tab.failureOf(503);
  const [first, second] = tabs.map((tab) => tab.credentials().visitor);
  expect(first).toMatch(/^[0-9a-f]{32}$/);
  expect(second).toBe(first);
  expect(tabs[0].socketQuery().has("resume")).toBe(false);
});

test("of two tabs that open at once, the later one joins the first one's visitor", async () => {
  const [first, second] = [await openTab(), await openTab()];
  const opened = (visitor: string) => ({ visitor, conversation: visitor, token: "t", expires_in_s: 60 }) as Parameters<typeof first.takeSession>[0];
  for (const tab of [first, second]) expect(tab.credentials().visitor).toBeUndefined();
  expect([first.takeSession(opened("a")), second.takeSession(opened("b"))]).toEqual([true, false]);
  expect(second.credentials().visitor).toBe("a");
  // The node may replace a visitor who has signed in since.
  expect(second.takeSession(opened("c"))).toBe(true);
});

test("a visitor's marks do not carry over to another conversation", async () => {
  const { saved, takeSession } = await openTab();
  for (const key of ["conversation", "seen", "rung", "profile"]) saved.set(key, "9");
  takeSession({ visitor: "v", conversation: "new", token: "t", expires_in_s: 60 } as Parameters<typeof takeSession>[0]);
  expect(["conversation", "seen", "rung", "profile"].map(saved.get)).toEqual(["new", null, null, null]);
});
