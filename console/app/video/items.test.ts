import { expect, test } from "vitest";
import type { Item } from "../transcript/item";
import { openVideo } from "./items";

const after = (...later: Partial<Item>[]) =>
  openVideo([{ event: "requested", by: "agent" }, ...later].map((item, at) => ({ n: at + 5, at: 0, kind: "video", ...item })));
const accepted = { event: "accepted", video: 5 };

test("a request stays open through messages, a consult and the late end of an earlier video", () => {
  expect(after({ kind: "customer" }, { event: "ended", video: 2 })).toEqual({ n: 5, by: "agent", isAccepted: false });
  expect(after(accepted, { kind: "joined" })?.isAccepted).toBe(true);
});

test.each([{ kind: "transferred" }, { kind: "queued" }, { kind: "ended" }, { kind: "call", event: "started" }, { event: "ended", video: 5 }])(
  "%o ends it, also when the consent comes later",
  (end) => expect([after(accepted, end), after(end, accepted)]).toEqual([undefined, undefined]),
);
