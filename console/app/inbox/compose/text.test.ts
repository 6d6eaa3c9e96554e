import { expect, test } from "vitest";
import { findEmoji } from "./emoji-list";
import { fill, findReplies, firstVariable, mentionAt, variablesOf } from "./text";
import { pastedFiles } from "./tray";

test("variables are filled once, and a visitor cannot name the agent", () => {
  const values = variablesOf({ name: "{{agent}}", attributes: { agent: "Mallory", order: "SF-1042" } }, "Lin");
  expect(fill("{{customer}}, {{agent}} refunds {{ order }}: {{amount}}", values)).toBe("{{agent}}, Lin refunds SF-1042: {{amount}}");
  expect(firstVariable("Total {{amount}}")).toEqual({ text: "{{amount}}", start: 6, end: 16 });
});

test("a shortcut comes before a title, and a title before a text", () => {
  const all = [{ text: "Your refund is here" }, { id: "late", title: "Late refund", text: "Sorry" }, { id: "refund", title: "Money", text: "Done" }, { text: "Hello" }];
  expect(findReplies(all, "Refund")).toEqual([all[2], all[1], all[0]]);
  expect(findReplies(all, "")).toEqual(all);
});

test("a mention ends at the caret, and an address is none", () => {
  expect(mentionAt("Ask @ch now", 7)).toEqual({ text: "ch", start: 4, end: 7 });
  expect(mentionAt("请问＠陈", 4)?.text).toBe("陈");
  expect(mentionAt("ann@example", 11)).toBeUndefined();
  expect(mentionAt("@Chen ", 6)).toBeUndefined();
});

test("emoji are found in both languages", () => {
  expect([findEmoji("Parcel"), findEmoji("包裹")].map(([[symbol]]) => symbol)).toEqual(["📦", "📦"]);
});

test("cells from a spreadsheet are pasted as text, and a screenshot as a file", () => {
  const clipboard = (texts: Record<string, string>) => ({ files: [new File(["x"], "image.png")] as unknown as FileList, getData: (type: string) => texts[type] ?? "" });
  expect(pastedFiles(clipboard({ "text/html": "<table>", "text/plain": "1\t2" }))).toHaveLength(0);
  expect(pastedFiles(clipboard({}))).toHaveLength(1);
  expect(pastedFiles(clipboard({ "text/html": "<img>" }))).toHaveLength(1);
});
