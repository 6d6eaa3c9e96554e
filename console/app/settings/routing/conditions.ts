// A routing rule's conditions between the policy's table and a form's rows.

import { Refusal } from "../form";
import { t } from "./messages";

export const COMPARISONS = ["over", "at_least", "under", "at_most"] as const;
export const OPERATORS = ["is", "not", "contains", ...COMPARISONS, "exists", "missing"] as const;
export type Operator = (typeof OPERATORS)[number];

export interface Condition {
  attribute?: string;
  operator: Operator;
  text?: string;
}

export const needsValue = (operator: Operator): boolean => operator !== "exists" && operator !== "missing";
export const isComparison = (operator: Operator): boolean => COMPARISONS.some((one) => one === operator);

/** Values are separated by commas. Numbers, `true` and `false` are not text unless they are in double quotes. */
export function parseValues(text: string): unknown[] {
  const parts = text.match(/\s*"(?:[^"\\]|\\["\\])*"\s*(?=[,，]|$)|[^,，]+/g) ?? [];
  return parts.map((part) => part.trim()).filter(Boolean).map((part) => {
    if (/^".*"$/s.test(part)) return part.slice(1, -1).replace(/\\(["\\])/g, "$1");
    if (part === "true" || part === "false") return part === "true";
    // An order number with leading zeros, or too long for a number, stays text.
    return Number.isFinite(Number(part)) && String(Number(part)) === part ? Number(part) : part;
  });
}

export function valuesText(value: unknown): string {
  const isPlain = (one: unknown): boolean => parseValues(String(one))[0] === one && !/[",，]/.test(String(one));
  return [value].flat().map((one) => (isPlain(one) ? String(one) : `"${String(one).replace(/["\\]/g, "\\$&")}"`)).join(", ");
}

export function conditionsOf(when: Record<string, unknown> = {}): Condition[] {
  return Object.entries(when).flatMap(([attribute, test]): Condition[] => {
    if (typeof test !== "object" || !test || Array.isArray(test)) return [{ attribute, operator: "is", text: valuesText(test) }];
    return Object.entries(test).map(([operator, value]): Condition => {
      if (operator === "exists") return { attribute, operator: value ? "exists" : "missing" };
      return { attribute, operator: operator as Operator, text: operator === "contains" ? String(value) : valuesText(value) };
    });
  });
}

function testOf({ operator, text = "" }: Condition): [key: string, value: unknown] {
  if (!needsValue(operator)) return ["exists", operator === "exists"];
  if (operator === "contains") return [operator, text];
  if (isComparison(operator)) return [operator, Number(text)];
  const values = parseValues(text);
  return [operator, values.length === 1 ? values[0] : values];
}

export function whenOf(conditions: Condition[]): Record<string, unknown> | undefined {
  const tests = new Map<string, Record<string, unknown>>();
  for (const condition of conditions) {
    const [attribute, [key, value]] = [condition.attribute?.trim() ?? "", testOf(condition)];
    const earlier = tests.get(attribute);
    if (earlier && (key === "is" || "is" in earlier || key in earlier)) throw new Refusal(() => t("condition-twice", { attribute }));
    tests.set(attribute, { ...earlier, [key]: value });
  }
  return tests.size > 0 ? Object.fromEntries([...tests].map(([attribute, test]) => [attribute, "is" in test ? test.is : test])) : undefined;
}
