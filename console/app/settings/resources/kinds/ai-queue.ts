// The queue in which an AI agent answers. The server refuses an AI agent that no queue would offer a contact.

import { eligible } from "../../routing/eligible";
import type { Step } from "../../routing/policy";
import { freeName, getAt, listOf, same, type Table, tableOf, textOf, textsOf } from "../json";

function asksForAi(step: unknown): boolean {
  const who = (textOf(getAt(step, "/who")) ?? "").replace(/\bnot\s+ai\b/g, "");
  return getAt(step, "/requires/ai") !== undefined || /(^|[\s(])ai($|[\s)<>=])/.test(who);
}

export const aiQueuesOf = (policy: Table): string[] =>
  listOf(policy.queue).filter((queue) => listOf(getAt(queue, "/step")).some(asksForAi)).map((queue) => String(getAt(queue, "/name")));

/** Settings that are valid only together. */
const AVAILABILITY = ["hours", "closed", "overflow"];
/** What a customer who is not taken by the AI agent should find as in the people's queue. */
const INHERITED = ["async", "interrupted_by", "offer_timeout", "wrap_up", ...AVAILABILITY];

type Change = { path: string; value: unknown };

const LEVEL_MAX = 10;

/** A queue's steps, closed to an AI agent with these further skills. */
function stepsForPeople(queue: Table, skills: unknown): Step[] {
  const agent = { skills: { ...tableOf(skills), ai: LEVEL_MAX }, disabled: false };
  const steps = listOf(queue.step) as Step[];
  return (steps.length > 0 ? steps : [{ name: "people" }]).map((step: Step) =>
    (eligible([agent], [step])?.length ? { ...step, who: step.who?.trim() ? `(${step.who}) and not ai` : "not ai" } : step));
}

/** A customer who found the AI agent full must still get it when it has room, because nobody else may be there. */
function openToAi({ who, requires, ...step }: Step): Step {
  // These refer to the step's own requirement.
  if (step.relax ?? step.lender) return { who, requires, ...step };
  const people = [...Object.entries(requires ?? {}).map(([skill, level]) => `${skill} >= ${String(level)}`), ...(who?.trim() ? [`(${who})`] : [])];
  return who === "not ai" && people.length === 1 ? step : { ...step, who: `${people.join(" and ")} or ai` };
}

/**
 * The changes that an AI agent with these settings needs. Its hand-over queues must not offer a contact to it again.
 * Before a tenant's first AI agent, a step for anyone meant any person, so it keeps that meaning in the other queues too.
 */
export function prepareRouting(policy: Table, settings: Table, isFirst: boolean, labels?: { en: string; zh: string }): Change[] {
  const [ai, handOver] = [aiQueuesOf(policy), [settings.people, ...Object.values(tableOf(settings.queues))]];
  const changes = listOf(policy.queue).map(tableOf).flatMap((queue, at): Change[] => {
    const isHandOver = handOver.includes(queue.name);
    if (ai.includes(String(queue.name)) || !(isHandOver || isFirst)) return [];
    const [before, after] = [listOf(queue.step), stepsForPeople(queue, isHandOver ? settings.skills : {})];
    if (before.length === 0) return [{ path: `/queue/${at}/step`, value: after }];
    return after.flatMap((step, index) => (step === before[index] ? [] : [{ path: `/queue/${at}/step/${index}/who`, value: step.who }]));
  });
  if (labels) changes.push(...addAiQueue(policy, String(settings.people), labels));
  const declaresSkill = textsOf(policy.skills).includes("ai") || changes.some(({ path }) => path === "/skills/-");
  return changes.length === 0 || declaresSkill ? changes : [{ path: "/skills/-", value: "ai" }, ...changes];
}

/** The changes that add a queue where the AI agent is asked first, and then it or whoever serves the queue `people`. */
export function addAiQueue(policy: Table, people: string, labels: { en: string; zh: string }): Change[] {
  if (aiQueuesOf(policy).length > 0) return [];
  const queues = listOf(policy.queue).map(tableOf);
  const name = freeName("assistant", queues.map((queue) => String(queue.name)));
  const model = queues.find((queue) => queue.name === people) ?? {};
  const theirs = stepsForPeople(model, {}).map(openToAi);
  const first = { name: freeName("ai", theirs.map((step) => String(getAt(step, "/name")))), who: "ai", lasts: "5s", skip_if: "no-seat" };
  const inherited = Object.fromEntries(Object.entries(model).filter(([key]) => INHERITED.includes(key)));
  return [
    ...(textsOf(policy.skills).includes("ai") ? [] : [{ path: "/skills/-", value: "ai" }]),
    { path: "/queue/-", value: { name, ...inherited, step: [first, ...theirs] } },
    { path: "/desk/queue/-", value: { name, ...labels } },
  ];
}

/** After the last AI agent is gone, new conversations go to the queue that it handed over to. */
export function restoreDefaultQueue(policy: Table, people: string): Change[] {
  const exists = listOf(policy.queue).some((queue) => getAt(queue, "/name") === people);
  return exists && aiQueuesOf(policy).includes(String(policy.default_queue)) ? [{ path: "/default_queue", value: people }] : [];
}

/** The changes by which AI agents' queues follow an edit of the people's queue, in each setting that they had in common with it. */
export function followPeopleQueue(policy: Table, before: Table, after: Table): Change[] {
  const ai = aiQueuesOf(policy);
  const together = (key: string): string[] => (AVAILABILITY.includes(key) ? AVAILABILITY : [key]);
  return listOf(policy.queue).map(tableOf).flatMap((queue, at) => {
    if (queue.name === before.name || !ai.includes(String(queue.name)) || queue.name === after.overflow) return [];
    const followed = INHERITED.filter((key) => !same(before[key], after[key]) && together(key).every((one) => same(queue[one], before[one])));
    return followed.map((key) => ({ path: `/queue/${at}/${key}`, value: after[key] ?? null }));
  });
}
