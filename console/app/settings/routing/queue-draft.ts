// A queue as its form holds it, and the changes to the policy that saving it makes.

import { identifierOf } from "./names";
import { type Change, type DeskQueue, difference, mergeEntry, named, type Policy, type Queue, skillChanges } from "./policy";

export interface QueueDraft {
  queue: Queue;
  /** What desks show of it. */
  desk: Omit<DeskQueue, "name">;
  isDefault: boolean;
}

export function queueDraft(policy: Policy, queue: Queue): QueueDraft {
  return { queue, desk: named(policy.desk?.queue, queue.name) ?? {}, isDefault: policy.default_queue === queue.name };
}

/** A new queue keeps conversations as the default queue does. */
export function workflowOf(policy: Policy): Partial<Queue> {
  const { async, assignee_wait, quiet_after, mail_quiet_after, auto_close_after, assign_mail, team_access } = named(policy.queue, policy.default_queue) ?? {};
  return async ? { async, assignee_wait, quiet_after, mail_quiet_after, auto_close_after, assign_mail, team_access } : {};
}

/** The queues for calls. A conversation that stays open for days would otherwise keep them from its agent. */
const interruptingCalls = ({ queue }: Policy, own: string): string[] =>
  queue.filter((one) => one.exclusive && !one.async && !one.interrupted_by?.length && one.name !== own).map(({ name }) => name);

/** The changes after which a queue interrupts no other, so that it can be removed. */
export const endInterruptions = ({ queue }: Policy, name: string): Change[] =>
  queue.flatMap(({ interrupted_by: names }, at) =>
    (names?.includes(name) ? [{ path: `/queue/${at}/interrupted_by`, value: names.length > 1 ? names.filter((one) => one !== name) : null }] : []));

/** `before` is undefined for a new queue. */
export function queueChanges(now: Policy, before: QueueDraft | undefined, { queue, desk, isDefault }: QueueDraft, warned: Set<string>): Change[] {
  const name = before?.queue.name ?? (queue.name.trim() || identifierOf(desk));
  // The last step never ends, whichever one the user has made the last.
  const step = queue.step?.length ? queue.step.map((one, at, all) => (at === all.length - 1 ? { ...one, lasts: undefined } : one)) : undefined;
  const dispositions = desk.wrap_up?.map((one) => ({ ...one, code: one.code || identifierOf({ en: one.en || undefined, zh: one.zh }), en: one.en || (one.zh ?? "") }));
  const shown: DeskQueue = { name, ...desk, wrap_up: dispositions?.length ? dispositions : undefined };
  const wasShown = before && named(now.desk?.queue, name) && { name, ...before.desk };
  const isShown = wasShown || Object.values(desk).some((value) => value !== undefined);
  const calls = queue.async && !queue.exclusive && !before?.queue.async && !queue.interrupted_by ? interruptingCalls(now, name) : [];
  return [
    ...mergeEntry("/queue", now.queue, before?.queue, { ...queue, name, step, ...(calls.length > 0 && { interrupted_by: calls }) }, warned),
    ...(isShown ? mergeEntry("/desk/queue", now.desk?.queue, wasShown, shown, warned) : []),
    ...(isDefault && !before?.isDefault ? difference("/default_queue", now.default_queue, name) : []),
    ...skillChanges(now, step?.flatMap((one) => Object.keys(one.requires ?? {})) ?? []),
  ];
}

/** Customers who are answered later anyway need not be turned away at night. */
export const withHours = (queue: Queue, hours: string | undefined): Queue =>
  ({ ...queue, hours, closed: hours ? (queue.closed ?? (queue.async && !queue.hours ? "wait" : undefined)) : undefined });
