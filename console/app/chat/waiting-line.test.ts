import { beforeEach, expect, test, vi } from "vitest";

let answer: () => Response;
vi.stubGlobal("fetch", async () => answer());

beforeEach(() => localStorage.clear());

const lineAt = (now_ms: number, turn_ms: number) => () => Response.json({ line: { now_ms, turn_ms, head_start_ms: 10_000 } });

async function openPage() {
  vi.resetModules();
  return { ...(await import("./waiting-line")), ...(await import("./session")), ...(await import("./state")) };
}

test("a place is drawn once, outlasts a reload and is given up on admission", async () => {
  vi.spyOn(Math, "random").mockReturnValue(1 - 1 / Math.E);
  answer = lineAt(100_000, 80_000);
  await expect((await openPage()).checkTurn()).rejects.toMatchObject({ state: "in-line" });
  const page = await openPage();
  answer = lineAt(130_000, 89_999);
  await expect(page.checkTurn()).rejects.toMatchObject({ state: "in-line" });
  answer = lineAt(131_000, 90_000);
  expect(await page.checkTurn()).toBe(true);
  page.leaveLine();
  await expect(page.checkTurn()).rejects.toMatchObject({ state: "in-line" });
});

test.each([
  ["has no line", () => Response.json({})],
  ["lacks the route", () => Response.json({}, { status: 404 })],
  ["cannot be reached", () => { throw new TypeError("no connection"); }],
])("nobody waits if the node %s", async (_, given) => {
  answer = given;
  expect(await (await openPage()).checkTurn()).toBe(false);
});

test("a returning visitor asks the node first, and again after a minute in line", async () => {
  const now = vi.spyOn(performance, "now").mockReturnValue(1_000);
  const page = await openPage();
  expect(page.maySkipLine()).toBe(false);
  page.saved.set("visitor", "known");
  expect(page.maySkipLine()).toBe(true);
  page.failureOf(503, 1_000);
  expect(page.maySkipLine()).toBe(false);
  now.mockReturnValue(62_000);
  expect(page.maySkipLine()).toBe(true);
});

test("a visitor who saw their last contact end joins the line, and asks the node after a minute", async () => {
  const now = vi.spyOn(performance, "now").mockReturnValue(1_000);
  const page = await openPage();
  page.saved.set("visitor", "known");
  page.rememberStage("ended");
  expect((await openPage()).maySkipLine()).toBe(false);
  page.rememberStage("waiting");
  expect((await openPage()).maySkipLine()).toBe(true);
  page.rememberStage("ended");
  now.mockReturnValue(62_000);
  expect(page.maySkipLine()).toBe(true);
});
