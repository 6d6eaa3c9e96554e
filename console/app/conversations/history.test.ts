import { afterEach, expect, test, vi } from "vitest";
import { changed, filterIn, search } from "./history";
import { holderAt } from "./tenures";

afterEach(() => void vi.unstubAllGlobals());

test("the time of a seat's agent goes with the seat", () => {
  const filter = filterIn(new URLSearchParams("agent=1&agent_at=2026-01-01&q=+kettle+"));
  expect(changed(filter, { queue: "sales" })).toMatchObject({ q: "kettle", agent_at: "2026-01-01" });
  expect(changed(filter, { agent: "2" }).agent_at).toBe("");
  expect(filterIn(new URLSearchParams("agent_at=2026-01-01")).agent_at).toBe("");
});

test("short pages are joined, with a bounded number of requests and without empty filters", async () => {
  const asked: URLSearchParams[] = [];
  vi.stubGlobal("fetch", async (request: Request) => {
    asked.push(new URL(request.url).searchParams);
    return Response.json({ contacts: [{ contact: String(asked.length) }], next_cursor: `after ${asked.length}`, current: true });
  });
  const found = await search(filterIn(new URLSearchParams("q=kettle")));
  expect([found.contacts.length, found.next_cursor]).toEqual([5, "after 5"]);
  expect([...asked[0].keys()]).toEqual(["q", "zone", "summaries", "limit"]);
  expect([asked[1].get("cursor"), asked[1].get("limit")]).toEqual(["after 1", "19"]);
});

test("a contact is found by its number, and a search without a word finds nothing", async () => {
  vi.stubGlobal("fetch", async (request: Request) => {
    const query = new URL(request.url).searchParams;
    const contacts = query.has("q") ? ["9", "7"] : [String(Math.min(Number(query.get("cursor")) - 1, 50))];
    return Response.json({ contacts: contacts.map((contact) => ({ contact })), next_cursor: null, current: true });
  });
  const found = async (q: string): Promise<string> => (await search(filterIn(new URLSearchParams({ q })))).contacts.map(({ contact }) => contact).join();
  expect(await Promise.all(["7", "Contact 12", "#12", "99", '"'].map(found))).toEqual(["7,9", "12,9,7", "12,9,7", "9,7", ""]);
});

test("a message belongs to the agent who had the seat then", () => {
  const tenures = [{ name: "Lin", until_ms: 100 }, { name: "Ned", until_ms: null }];
  expect([holderAt(tenures, 100), holderAt(tenures, 101), holderAt(tenures)]).toEqual(["Lin", "Ned", "Ned"]);
});
