import { expect, test } from "vitest";
import type { Store } from "../lib/storage";
import type { Item } from "../transcript/item";
import { Outbox } from "./outbox";

function setUp(stored = new Map<string, string>(), conversation = "a") {
  const store: Store = {
    get: (key) => stored.get(key) ?? null,
    set: (key, value) => void (value === null ? stored.delete(key) : stored.set(key, value)),
    keys: () => [...stored.keys()],
  };
  const items: Item[] = [];
  const outbox = new Outbox(store, () => items, () => conversation);
  outbox.recall();
  function arrive(item: Partial<Item>): void {
    items.push({ n: items.length + 1, at: 0, kind: "customer", ...item });
    outbox.receive(items[items.length - 1]);
  }
  function sendDue() {
    const due = outbox.due();
    for (const command of due) outbox.markSent(command);
    return due;
  }
  const pending = () => outbox.commands.value.filter((one) => !one.shown).map((one) => one.body.text);
  return { outbox, stored, arrive, sendDue, pending };
}

test("unsent messages survive a reload with their ids and order, and damaged ones are skipped", () => {
  const first = setUp();
  for (let at = 0; at < 12; at += 1) first.outbox.add("message", { text: `${at}` });
  const ids = first.sendDue().map((one) => one.id);
  first.stored.set("out.3.damaged", "{");
  expect(setUp(first.stored).outbox.due().map((one) => one.id)).toEqual(ids);
});

test("an acknowledged message is shown until its item comes", () => {
  const { outbox, stored, arrive, sendDue, pending } = setUp();
  outbox.add("message", { text: "one" });
  outbox.acknowledge(sendDue()[0].id, 1);
  expect([pending(), stored.size]).toEqual([["one"], 0]);
  arrive({ text: "one" });
  expect(outbox.commands.value).toEqual([]);
});

test.each([
  [["woken", "queued", "customer"], 1],
  [["customer", "woken", "queued"], 3],
  [["woken", "customer", "queued"], 3],
])("a message is never shown twice when its acknowledgement names another item: %j, %i", (kinds, n) => {
  for (let before = 0; before <= kinds.length; before += 1) {
    const { outbox, arrive, sendDue, pending } = setUp();
    outbox.add("message", { text: "back" });
    const [{ id }] = sendDue();
    kinds.forEach((kind, at) => {
      if (at === before) outbox.acknowledge(id, n);
      arrive({ kind, text: kind === "customer" ? "back" : undefined });
      if (kind === "customer") expect(pending()).toEqual([]);
    });
    if (before === kinds.length) outbox.acknowledge(id, n);
    expect(outbox.commands.value).toEqual([]);
  }
});

test("after a lost acknowledgement the message is shown once and sent again under its id", () => {
  const { outbox, arrive, sendDue, pending } = setUp();
  outbox.add("message", { text: "same" });
  const [{ id }] = sendDue();
  outbox.add("message", { text: "same" });
  arrive({ text: "same" });
  expect(pending()).toEqual(["same"]);
  outbox.rewind();
  expect(sendDue()[0].id).toBe(id);
  outbox.acknowledge(id, 1);
  expect(outbox.commands.value).toHaveLength(1);
});

test.each([
  [{ kind: "queued" }, 1, undefined],
  [{ kind: "ended", exit: "refused" }, 0, "refused-by-rule"],
])("a message waits for the outcome of its request for a queue: %j", (item, due, failed) => {
  const { outbox, arrive, sendDue } = setUp();
  outbox.add("begin", { queue: "support" });
  outbox.add("message", { text: "hello" });
  const sent = sendDue();
  expect(sent.map((one) => one.path)).toEqual(["begin"]);
  outbox.acknowledge(sent[0].id, 1);
  expect(outbox.due()).toEqual([]);
  arrive(item);
  expect([outbox.due().length, outbox.commands.value[0].failed]).toEqual([due, failed]);
});

test("a refused message stays over a reload and is not sent by itself", () => {
  const { outbox, stored, sendDue } = setUp();
  outbox.add("message", { text: "long" });
  outbox.add("leave");
  for (const { id } of sendDue()) outbox.refuse(id, "/problems/too-long");
  const again = setUp(stored);
  expect([again.pending(), again.outbox.due()]).toEqual([["long"], []]);
});

test("what a closed tab left is shown in an open one, and sent once before later messages", () => {
  const { outbox, stored, arrive, sendDue, pending } = setUp();
  setUp(stored).outbox.add("message", { text: "left" });
  outbox.add("message", { text: "later" });
  outbox.merge();
  expect(pending()).toEqual(["left", "later"]);
  const sent = sendDue();
  expect(sent.map((one) => one.body.text)).toEqual(["left", "later"]);
  sent.forEach(({ id, body }, at) => {
    outbox.acknowledge(id, at + 1);
    outbox.merge();
    arrive({ text: body.text });
  });
  expect([outbox.commands.value, stored.size]).toEqual([[], 0]);
});

test("a message that its own tab delivers leaves the others, and never reaches another conversation", () => {
  const writer = setUp();
  const [same, other] = [setUp(writer.stored), setUp(writer.stored, "b")];
  writer.outbox.add("message", { text: "mine" });
  for (const tab of [same, other]) tab.outbox.merge();
  expect([same.pending(), other.pending()]).toEqual([["mine"], []]);
  writer.outbox.acknowledge(writer.sendDue()[0].id, 1);
  same.outbox.merge();
  expect(same.pending()).toEqual([]);
});
