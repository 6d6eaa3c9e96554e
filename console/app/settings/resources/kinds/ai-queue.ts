// The queue in which an AI agent answers. The server refuses an AI agent that no queue would offer a contact.

import { freeName, getAt, listOf, type Table, tableOf, textOf, textsOf } from "../json";

function asksForAi(step: unknown): boolean {
  const who = (textOf(getAt(step, "/who")) ?? "").replace(/\bnot\s+ai\b/g, "");
  return getAt(step, "/requires/ai") !== undefined || /(^|[\s(])ai($|[\s)<>=])/.test(who);
}

export const aiQueuesOf = (policy: Table): string[] =>
  listOf(policy.queue).filter((queue) => listOf(getAt(queue, "/step")).some(asksForAi)).map((queue) => String(getAt(queue, "/name")));

/** What a customer who is not taken by the AI agent should find as in the people's queue. */
const INHERITED = ["async", "offer_timeout", "wrap_up", "hours", "closed", "overflow"];

/** The changes that add a queue where the AI agent is asked first, and then whoever serves the queue `people`. */
export function addAiQueue(policy: Table, people: string, labels: { en: string; zh: string }): { path: string; value: unknown }[] {
  if (aiQueuesOf(policy).length > 0) return [];
  const queues = listOf(policy.queue).map(tableOf);
  const name = freeName("assistant", queues.map((queue) => String(queue.name)));
  const model = queues.find((queue) => queue.name === people) ?? {};
  const theirs = listOf(model.step).length > 0 ? listOf(model.step) : [{ name: "people", who: "not ai" }];
  const first = { name: freeName("ai", theirs.map((step) => String(getAt(step, "/name")))), who: "ai", lasts: "5s", skip_if: "no-seat" };
  const inherited = Object.fromEntries(Object.entries(model).filter(([key]) => INHERITED.includes(key)));
  return [
    ...(textsOf(policy.skills).includes("ai") ? [] : [{ path: "/skills/-", value: "ai" }]),
    { path: "/queue/-", value: { name, ...inherited, step: [first, ...theirs] } },
    { path: "/desk/queue/-", value: { name, ...labels } },
  ];
}
