import { expect, test } from "vitest";
import type { Item } from "../../transcript/item";
import { lastCall } from "./call";

const callOf = (...items: Partial<Item>[]) => lastCall("c", items.map((item, at) => ({ kind: "call", n: at + 1, at: at * 10, ...item })), (seat) => seat === "1");
const [started, mine] = [{ event: "started", text: "+15550123\nWei" }, { kind: "assigned", seat: "1" }];

test("an accepted call connects, but one that begins in a chat waits for Answer", () => {
  expect(callOf(started, mine)).toMatchObject({ number: "+15550123", name: "Wei", awaitsAnswer: false, since: 10 });
  expect(callOf(mine, started)?.awaitsAnswer).toBe(true);
  expect(callOf(mine)).toBeUndefined();
});

test("a dialled call rings until it is answered, and inherits nothing from the last", () => {
  const before = [started, mine, { event: "held" }, { event: "ended" }];
  expect(callOf(...before)).toMatchObject({ hasEnded: true, isHeld: true });
  expect(callOf(...before, { event: "dialled", seat: "1" })).toMatchObject({ id: "c/5", hasEnded: false, isHeld: false, isRinging: true });
  expect(callOf(...before, { event: "dialled", seat: "1" }, { event: "answered" })).toMatchObject({ isRinging: false, since: 50 });
});

test("a consult lasts until the colleague leaves, and a listener is none", () => {
  const joined = { kind: "joined", seat: "2", role: "consult" };
  expect(callOf(started, mine, joined)?.colleague).toBe("consult");
  expect(callOf(started, mine, joined, { kind: "gone", seat: "2" })?.colleague).toBeUndefined();
  expect(callOf(started, mine, { ...joined, role: "monitor" })?.colleague).toBeUndefined();
});
