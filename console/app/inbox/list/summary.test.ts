import type { Item } from "../../transcript/item";
import { summarise } from "./summary";

const items = (...all: Partial<Item>[]): Item[] => all.map((item, at) => ({ n: at + 1, at, kind: "customer", ...item }));

test("a third party's words are never taken for the customer's", () => {
  const thread = items({ kind: "mail" }, { text: "Where is it?" }, { kind: "from_third_party", text: "In the depot" }, { text: "No", isMerged: true, isThirdParty: true });
  expect(summarise(thread)).toMatchObject({ kind: "email", n: 3, unanswered: 1, last: { from: "third_party", text: "In the depot" } });
});

test("after a handover the row shows the customer's question, not the AI agent's last words", () => {
  const chat = items({ text: "My lamp is broken" }, { kind: "agent", ai: true, text: "I am transferring you" }, { kind: "handed_over" });
  expect(summarise(chat)).toMatchObject({ unanswered: 1, last: { from: "customer", text: "My lamp is broken" } });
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

test("an acknowledgement neither answers the question nor replaces it", () => {
  expect(summarise(items({ text: "Where is it?" }, { kind: "ai", ai: true, text: "Received" }))).toMatchObject({ unanswered: 1, last: { text: "Where is it?" } });
});
