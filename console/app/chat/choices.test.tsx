import { cleanup, fireEvent, render } from "@testing-library/preact";
import { afterEach, expect, test } from "vitest";
import type { Item } from "../transcript/item";
import { Choices, questionsOf } from "./choices";
import type { Body } from "./outbox";

const ASK: Partial<Item>[] = [{ kind: "choices", options: ["Yes", "No"] }, { kind: "agent", ai: true, text: "Refund?\n1. Yes\n2. No" }];

/** What pressing every button sends. */
function pressAll(items: Partial<Item>[], waiting: Body[] = [], detail = 1): Body[] {
  const sent: Body[] = [];
  const questions = questionsOf(items.map((item, at) => ({ n: at + 1, at: 0, kind: "other", ...item })), waiting);
  const { container } = render(<>{[...questions.values()].map((one) => <Choices key={one.n} question={one} onChoose={(body) => sent.push(body)} />)}</>);
  container.querySelectorAll("button").forEach((button) => fireEvent.click(button, { detail }));
  return sent;
}

afterEach(cleanup);

test("only the newest question's buttons work, and they name it", () => {
  expect(pressAll([...ASK, ...ASK, {}])).toEqual([{ text: "Yes", reply_to: 4 }, { text: "No", reply_to: 4 }]);
  expect(pressAll(ASK, [], 2)).toEqual([]);
});

test("buttons are dead once the question is answered or superseded", () => {
  for (const kind of ["customer", "agent", "transferred", "ended"]) expect(pressAll([...ASK, { kind }])).toEqual([]);
  expect(pressAll(ASK, [{ text: "No", reply_to: 2 }])).toEqual([]);
  expect(pressAll([ASK[0], { kind: "agent", text: "Hello" }])).toEqual([]);
});
