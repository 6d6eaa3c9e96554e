import { cleanup, render } from "@testing-library/preact";
import { readFileSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import { markdown, withoutMarks } from "./markdown";
import { StaffTranscript } from "./staff";

const cases: { unchanged: string[]; html: [string, string][] } = JSON.parse(readFileSync("../channels/tests/markdown.json", "utf8"));
const html = (text: string): string => render(<>{markdown(text)}</>).container.innerHTML.replace(/<\/?span[^>]*>| (target|rel|dir|title)="[^"]*"/g, "");

afterEach(cleanup);

test.each(cases.unchanged)("plain text stays as typed: %s", (text) => {
  expect(withoutMarks(text)).toBe(text);
  expect(html(text)).not.toContain("<");
});

test.each(cases.html)("Markdown is formatted: %s", (text, expected) => {
  expect(html(text)).toBe(expected);
});

test("only an AI agent's messages are formatted, and its steps are lines of plain text", () => {
  const summary = { en: "**Refunded**", zh: "**已退款**" };
  const kinds = [{ kind: "customer" }, { kind: "agent" }, { kind: "agent", ai: true }, { kind: "whisper", ai: true }, { kind: "tool_call", summary }, { kind: "form" }];
  const items = kinds.map((kind, at) => ({ n: at + 1, at: 0, text: "**a**", ...kind }));
  const { container } = render(<StaffTranscript items={items} agentName={() => "Lin"} fetchFile={async () => new Blob()} />);
  const texts = (selector: string) => [...container.querySelectorAll(selector)].map((one) => one.textContent);
  expect(texts(".transcript-bubble")).toEqual(["**a**", "**a**", "a", "**a**"]);
  expect(texts(".transcript-event")).toEqual([expect.stringContaining("**Refunded**")]);
});
