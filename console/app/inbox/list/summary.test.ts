import type { Item } from "../../transcript/item";
import { summarise } from "./summary";

const items = (...all: Partial<Item>[]): Item[] => all.map((item, at) => ({ n: at + 1, at, kind: "customer", ...item }));

test("a third party's words never stand under the customer's name", () => {
  const thread = items({ kind: "mail" }, { text: "Where is it?" }, { kind: "from_third_party", text: "In the depot" }, { text: "No", isMerged: true, isThirdParty: true });
  expect(summarise(thread)).toMatchObject({ kind: "email", n: 3, unanswered: 1, last: { from: "customer", text: "Where is it?" } });
});

test("reading in two parts gives the same as reading at once", () => {
  const all = items({ kind: "profile", profile: { name: "Ann" } }, { text: "a" }, { kind: "agent", text: "b" }, { kind: "tags", tags: ["vip"] }, { text: "c" }, { text: "d" });
  expect(summarise(all.slice(3), summarise(all.slice(0, 3)))).toEqual(summarise(all));
  expect(summarise(all)).toMatchObject({ name: "Ann", tags: ["vip"], unanswered: 2 });
});

test("a chat whose e-mail bounced is still a chat, and a caller is named", () => {
  expect(summarise(items({ text: "Hi" }, { kind: "mail" })).kind).toBeUndefined();
  expect(summarise(items({ kind: "call", event: "started", text: "+4420\nWei" }))).toMatchObject({ kind: "voice", name: "Wei +4420" });
});

test("an erased message takes the preview with it", () => {
  expect(summarise(items({ erased: true }), summarise(items({ text: "secret" }))).last).toBeUndefined();
});
