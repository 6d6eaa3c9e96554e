// The queue in which calls wait. In a queue for chats, a call would ring for an agent who is writing, or go to an AI agent.

import { freeName, listOf, type Table, tableOf, textsOf } from "../json";
import { aiQueuesOf } from "./ai-queue";

export const callQueueOf = (policy: Table): string | undefined =>
  listOf(policy.queue).map(tableOf).filter((queue) => queue.exclusive).map((queue) => String(queue.name)).find((name) => !aiQueuesOf(policy).includes(name));

/** The changes that add a queue which offers a call only to a person who is in no live conversation. Asynchronous ones give way. */
export function addCallQueue(policy: Table, labels: { en: string; zh: string }): { path: string; value: unknown }[] {
  if (callQueueOf(policy)) return [];
  const name = freeName("calls", listOf(policy.queue).map((queue) => String(tableOf(queue).name)));
  const step = textsOf(policy.skills).includes("ai") ? { name: "people", who: "not ai" } : { name: "people" };
  const interruptions = listOf(policy.queue).map(tableOf).flatMap((queue, at) =>
    (queue.async ? [{ path: `/queue/${at}/interrupted_by`, value: [...textsOf(queue.interrupted_by), name] }] : []));
  return [{ path: "/queue/-", value: { name, exclusive: true, step: [step] } }, { path: "/desk/queue/-", value: { name, ...labels } }, ...interruptions];
}
