import { expect, it } from "vitest";
import { actionText, withOutcomes } from "./audit";
import { compare } from "./diff";
import { isComplete } from "./tenants";

it("compares texts line by line, whatever their line ends", () => {
  expect(compare("a\r\nb\r\nc\r\nd", "a\nc\nx\nd").map(({ sign, text }) => sign + text)).toEqual([" a", "-b", " c", "+x", " d"]);
});

it("shows each request once, with an outcome from any page", () => {
  const record = (n: number, outcome: string, of: number | null = null) =>
    ({ n, outcome, of, action: "token.create", at_ms: 0, details: {}, actor: { name: "", role: "", from: "", token: "" } });
  const page = [record(3, "asked"), record(2, "done", 1), record(1, "asked")];
  expect(withOutcomes(page, [record(4, "refused", 3), ...page]).map(({ n, result }) => [n, result.outcome])).toEqual([[3, "refused"], [1, "done"]]);
});

it("accepts only an export that reaches its end", () => {
  expect(isComplete('t"}\n{"type":"end","items":1}\n')).toBe(true);
  expect(['{"type":"item"}\n', '{"type":"error"}\n', '{"type":"en', ""].map(isComplete)).toEqual([false, false, false, false]);
});

it("words an audited action, and keeps the code of one that it does not know", () => {
  const texts = ["queue.write", "person.sign_in", "cell.move"].map((action) => actionText(action).replace(/[\u2068\u2069]/g, ""));
  expect(texts).toEqual(["Queue saved", "Sign-in", "cell.move"]);
});
