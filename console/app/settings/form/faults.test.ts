import { expect, test } from "vitest";
import { placeText } from "./faults";

test("a fault counts a form's parts from 1", () => {
  expect(placeText("question[1].when[0]").replace(/[\u2068\u2069]/g, "")).toBe("Question 2 › Condition 1");
  expect(placeText("/settings/people")).toBe("people");
});
