// A guided form as the server's JSON has it, and the changes that touch several of its parts.

import { getAt, listOf, type Table } from "../resources/json";

export type Text = { en?: string; zh?: string };
export const BOUNDS = ["at_least", "above", "at_most", "below"] as const;
export type Condition = { field?: string; days_since?: string; is?: string[]; is_not?: string[]; given?: boolean } & { [Key in (typeof BOUNDS)[number]]?: number };
export type Choice = { id?: string; label?: Text; phrases?: string[] };
export type Question = {
  id?: string; type?: string; ask?: Text; label?: Text; when?: Condition[]; optional?: boolean; choices?: Choice[]; min?: number; max?: number; unit?: string; dates?: string;
};
export type Route = { queue?: string; class?: string };
export type Rule = Route & { when?: Condition[]; at_once?: boolean; self_service?: boolean; summary?: Text; say?: Text };
export type Tool = { name?: string; when?: Condition[]; arguments?: Record<string, string> };
export type Definition = {
  title?: Text; notice?: Text; triggers?: string[]; start_in?: string[]; time_zone?: string;
  danger?: Route & { phrases?: string[]; say?: Text }; unfinished?: Route; question?: Question[]; tool?: Tool; rule?: Rule[];
};

export const TOOL_PREFIX = "tool.";
/** The classes of the templates, with their head starts. Saving a form adds those that it uses to the policy. */
export const STANDARD_CLASSES = [{ name: "urgent", minutes: 10 }, { name: "emergency", minutes: 60 }];

export const namesIn = (policy: Table, list: "queue" | "class"): string[] => listOf(policy[list]).map((one) => String(getAt(one, "/name")));
export const subjectOf = (condition: Condition): string => condition.field ?? condition.days_since ?? "";

export function classesToAdd({ danger, unfinished, rule = [] }: Definition, policy: Table): typeof STANDARD_CLASSES {
  const used = [danger, unfinished, ...rule].map((route) => route?.class);
  return STANDARD_CLASSES.filter(({ name }) => used.includes(name) && !namesIn(policy, "class").includes(name));
}

/** A template without the queues that this policy lacks. It takes over no queue until somebody chooses one. */
export function fitted(template: Definition, policy: Table, zone: string): Definition {
  const fit = <T extends Route>(route: T): T => ({ ...route, queue: namesIn(policy, "queue").find((name) => name === route.queue) });
  const { danger, unfinished, rule } = template;
  return { ...template, start_in: undefined, time_zone: zone, danger: danger && fit(danger), unfinished: unfinished && fit(unfinished), rule: rule?.map(fit) };
}

/** Gives a question another id, also in conditions and in `{id}`. */
export function renamed(definition: Definition, index: number, to: string): Definition {
  const from = definition.question?.[index].id;
  function follow(key: string, value: unknown): unknown {
    if (typeof value !== "string") return value;
    return value === from && (key === "field" || key === "days_since") ? to : value.replaceAll(`{${from}}`, `{${to}}`);
  }
  const changed = JSON.parse(JSON.stringify(definition), follow) as Definition;
  return { ...changed, question: changed.question?.map((one, at) => (at === index ? { ...one, id: to } : one)) };
}

/** Without the keys of its former type. */
export function retyped({ id, ask, label, when, optional }: Question, type?: string): Question {
  return { id, type, ask, label, when, optional, choices: type === "choice" ? [{ id: "choice" }, { id: "choice-2" }] : undefined };
}

/** A condition that suits the question's type. */
export function firstCondition({ id, type, choices, min }: Question): Condition {
  if (type === "date") return { days_since: id, at_most: 30 };
  if (type === "number") return { field: id, at_least: min ?? 0 };
  if (type === "choice" || type === "yes_no") return { field: id, is: [choices?.[0]?.id ?? "yes"] };
  return { field: id, given: true };
}

/** The fields of the tool's result that the rules use. */
export function resultFields({ rule = [] }: Definition): string[] {
  const quoted = [...JSON.stringify(rule).matchAll(/\{(tool\.[^{}"]+)\}/g)].map((match) => match[1]);
  const all = [...rule.flatMap(({ when = [] }) => when.map(subjectOf)), ...quoted].filter((field) => field.startsWith(TOOL_PREFIX));
  return [...new Set(all.map((field) => field.slice(TOOL_PREFIX.length)))];
}
