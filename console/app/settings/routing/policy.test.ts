import { describe, expect, it } from "vitest";
import { difference, formRefusal, mergeEntry, type Policy, type Queue, removeEntry } from "./policy";
import { queueChanges, queueDraft, withHours } from "./queue-draft";

const sales: Queue = { name: "sales", wrap_up: "15s", overdue_after: "10min" };

describe("merging a form into the policy", () => {
  it("changes only what differs, and escapes keys", () => {
    expect(difference("/x", { a: 1, "b/~": 2, c: [1, 2] }, { a: 1, c: [1, 3] })).toEqual([{ path: "/x/b~1~0", value: null }, { path: "/x/c/1", value: 3 }]);
    expect(difference("", {}, { constructor: 1 })).toEqual([{ path: "/constructor", value: 1 }]);
  });

  it("keeps somebody else's change to another field", () => {
    const now = [{ name: "other" }, { ...sales, overdue_after: "11min" }];
    expect(mergeEntry("/queue", now, sales, { ...sales, wrap_up: "7s" }, new Set())).toEqual([{ path: "/queue/1/wrap_up", value: "7s" }]);
  });

  it("overwrites the same field only after a warning about that very value", () => {
    const warned = new Set<string>();
    const save = (theirs: string) => mergeEntry("/queue", [{ ...sales, wrap_up: theirs }], sales, { ...sales, wrap_up: "7s" }, warned);
    expect(() => save("8s")).toThrow(/Wrap-up time/);
    expect(() => save("9s")).toThrow(/Wrap-up time/);
    expect(save("9s")).toEqual([{ path: "/queue/0/wrap_up", value: "7s" }]);
  });

  it("refuses a name that is taken, and the removal of what has changed", () => {
    expect(() => mergeEntry("/queue", [sales], undefined, { name: "sales" }, new Set())).toThrow(/already in use/);
    expect(() => removeEntry("/queue", [{ ...sales, wrap_up: "1s" }], [sales], "sales")).toThrow(/Somebody else/);
    expect(removeEntry("/queue", [sales], [sales], "sales")).toEqual([{ path: "/queue/0", value: null }]);
  });
});

describe("a queue's form", () => {
  const policy: Policy = { default_queue: "sales", skills: ["sales"], queue: [sales] };

  it("derives the identifier, ends no last step and declares new skills", () => {
    const step = [{ name: "a", lasts: "5s", requires: { refunds: 2 } }];
    expect(queueChanges(policy, undefined, { queue: { name: "", step }, desk: { en: "After sales!" }, isDefault: true }, new Set())).toEqual([
      { path: "/queue/-", value: { name: "after-sales", step: [{ name: "a", requires: { refunds: 2 } }] } },
      { path: "/desk/queue/-", value: { name: "after-sales", en: "After sales!" } },
      { path: "/default_queue", value: "after-sales" },
      { path: "/skills", value: ["sales", "refunds"] },
    ]);
  });

  it("changes nothing when nothing was edited", () => {
    const draft = queueDraft(policy, sales);
    expect(queueChanges(policy, draft, draft, new Set())).toEqual([]);
  });

  it("lets asynchronous customers wait for the opening, and drops the rule with the hours", () => {
    expect(withHours({ name: "mail", async: true }, "office").closed).toBe("wait");
    expect(withHours({ name: "mail", async: true, hours: "old" }, "office").closed).toBeUndefined();
    expect(withHours({ name: "chat", hours: "office", closed: "wait" }, undefined)).toEqual({ name: "chat" });
  });
});

it("words the policy's faults in the terms of the forms, or not at all", () => {
  const text = (fields: string[], path: string): string | undefined =>
    formRefusal(fields.map((field) => ({ field, problem: "wrong" })), [{ path, value: null }])?.text().replace(/[\u2068\u2069]/g, "");
  expect(text(["route.queue", "peak_plan.rule.to", "route.queue"], "/queue/1")).toBe("This is still used under Routing rules, Peak plans. Change that first.");
  expect(text(["queue[1].wrap_up"], "/queue/1/hours")).toBe("Nothing was changed. Check these fields: Wrap-up time.");
  expect([text(["tag.queue"], "/queue/1"), text(["queue.share"], "/queue/1/hours")]).toEqual([undefined, undefined]);
});
