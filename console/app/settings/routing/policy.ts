// How forms change the policy. Edits are merged field by field into the policy that is active when they are saved,
// so comments, fields without a form and other people's changes all stay.

import { ApiError, ok, type Schemas } from "../../api/client";
import { inTenant, staff } from "../../api/session";
import { language } from "../../lib/language";
import { visibleName } from "../../lib/text";
import { type Fault, Refusal } from "../form";
import { t } from "./messages";

export type Step = Schemas["QueueStep"];
export type Queue = Omit<Schemas["QueueDefinition"], "name"> & { name: string };
export type DeskQueue = Omit<Schemas["DeskQueueDefinition"], "name"> & { name: string; mail_answer_within?: string };

export interface Schedule {
  name: string;
  zone: string;
  /** Hours by a weekday or a range of them, such as `mon-fri`. */
  open?: Record<string, string>;
  /** Hours by a date or a range of them, such as `2031-10-01..2031-10-07`. */
  except?: Record<string, string>;
}

export interface Policy {
  default_queue: string;
  idle_close_after?: string;
  skills?: string[];
  class?: { name: string }[];
  queue: Queue[];
  hours?: Schedule[];
  desk?: { queue?: DeskQueue[] };
}

export interface ActivePolicy {
  text: string;
  document: Policy;
  hash: string;
}

export interface Change {
  path: string;
  value: unknown;
}

const ATTEMPTS = 3;

const edit = (body: Schemas["EditPolicy"]) => ok(staff.POST("/v1/tenants/{tenant}/policy/edit", { params: { path: inTenant() }, body }));

export async function readPolicy(): Promise<ActivePolicy> {
  const { text, document, hash } = await edit({});
  return { text, document: document as unknown as Policy, hash: hash ?? "" };
}

/** Whether an activation lost to another one. */
export const isOvertaken = (error: unknown): boolean => error instanceof ApiError && /^policy-(changed|under-way)$/.test(error.slug ?? "");

/** The effect of a policy on waiting contacts. Throws its faults. */
export async function validate(text: string): Promise<Schemas["SwapEffect"]> {
  const { valid, errors, swap } = await ok(staff.POST("/v1/tenants/{tenant}/policy/validate", { params: { path: inTenant() }, body: { text } }));
  if (!valid) throw new Refusal(() => t("invalid"), errors);
  if (swap?.queues_gone) throw new Refusal(() => t("queue-in-use", { count: swap.queues_gone }));
  return swap ?? { queues_gone: 0, steps_gone: 0, waiting: 0 };
}

/** Activates a text in place of the policy with this hash. */
export async function activate(text: string, hash: string): Promise<void> {
  await validate(text);
  await ok(staff.PUT("/v1/tenants/{tenant}/policy", { params: { path: inTenant() }, headers: { "If-Match": `"${hash}"` }, body: { text } }));
}

/** The page of Settings for each list of the policy. */
const PAGES: Record<string, string> = { queue: "queues", route: "rules", survey: "surveys", order_kind: "tickets", peak_plan: "plans" };

/** Words the policy's faults in the terms of the forms, if all of them have such terms. */
export function formRefusal(faults: Fault[], changes: Change[]): Refusal | undefined {
  const paths = faults.map(({ field }) => field.replace(/\[\d+\]/g, "").split("."));
  const list = (ids: string[]): string => [...new Set(ids)].map((id) => t(id)).join(t("comma"));
  const isRemoval = changes.every(({ path, value }) => path === "/skills" || (value === null && /^(\/desk)?\/queue\/\d+$/.test(path)));
  if (isRemoval) {
    const pages = paths.map(([first]) => `tab-${PAGES[first]}`);
    return pages.every(t.has) ? new Refusal(() => t("still-used", { pages: list(pages) })) : undefined;
  }
  const fields = paths.map((path) => `${path[1] === "step" ? "step" : "field"}-${path.at(-1)}`);
  return fields.every(t.has) ? new Refusal(() => t("check-fields", { fields: list(fields) }), faults.map((one) => ({ ...one, field: "" }))) : undefined;
}

/** Applies the changes that `changesOf` computes from the active policy. */
export async function changePolicy(changesOf: (policy: Policy) => Change[]): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const active = await readPolicy();
    const changes = changesOf(active.document);
    if (changes.length === 0) return;
    const edited = await edit({ text: active.text, changes });
    try {
      return await activate(edited.text, active.hash);
    } catch (error) {
      if (error instanceof Refusal && error.faults.length > 0) throw formRefusal(error.faults, changes) ?? error;
      if (attempt === ATTEMPTS || !isOvertaken(error)) throw error;
    }
  }
}

/** The change that adds those of some skills that the policy lacks. */
export const skillChanges = ({ skills }: Policy, wanted: string[]): Change[] =>
  wanted.every((skill) => skills?.includes(skill)) ? [] : [{ path: "/skills", value: [...new Set([...(skills ?? []), ...wanted])] }];

export const declareSkills = (wanted: string[]): Promise<void> => changePolicy((policy) => skillChanges(policy, wanted));

type Table = Record<string, unknown>;

const isTable = (value: unknown): boolean => typeof value === "object" && value !== null && !Array.isArray(value);
const own = (table: unknown, key: string): unknown => (table && Object.hasOwn(table, key) ? (table as Table)[key] : undefined);

/** The changes that turn one value into another. */
export function difference(path: string, from: unknown, to: unknown): Change[] {
  const areLists = Array.isArray(from) && Array.isArray(to) && from.length === to.length;
  if (!areLists && !(isTable(from) && isTable(to))) return from === to ? [] : [{ path, value: to ?? null }];
  return Object.keys({ ...(from as Table), ...(to as Table) }).flatMap((key) =>
    difference(`${path}/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`, own(from, key), own(to, key)));
}

export const same = (one: unknown, other: unknown): boolean => difference("", one, other).length === 0;

export const named = <Entry extends { name: string }>(list: Entry[] | undefined, name: string | null | undefined): Entry | undefined =>
  list?.find((entry) => entry.name === name);

/**
 * The changes that bring a form's edits into `list`, which is at `path`. The form found the entry as `before`, and leaves it as `after`.
 * `warned` holds the conflicts that the user has been told of; saving again overwrites these.
 */
export function mergeEntry<Entry extends { name: string }>(path: string, list: Entry[] | undefined, before: Entry | undefined, after: Entry, warned: Set<string>): Change[] {
  const now = named(list, after.name);
  if (now && !before) throw new Refusal(() => t("name-taken", { name: visibleName(after.name) }));
  const edited = Object.keys({ ...before, ...after }).filter((key) => !same(own(before, key), own(after, key)));
  const clashes = edited.filter((key) => now && !same(own(now, key), own(before, key)) && !same(own(now, key), own(after, key)));
  const conflict = JSON.stringify([path, now]);
  if ((clashes.length > 0 || (before && !now)) && !warned.has(conflict)) {
    warned.add(conflict);
    const fields = (): string => clashes.map((key) => (t.has(`field-${key}`) ? t(`field-${key}`) : key)).join(t("comma"));
    throw new Refusal(() => (now ? t("conflict", { fields: fields() }) : t("conflict-removed")));
  }
  if (!now) return [{ path: `${path}/-`, value: after }];
  return difference(`${path}/${list?.indexOf(now)}`, now, { ...now, ...Object.fromEntries(edited.map((key) => [key, own(after, key)])) });
}

/** Removes an entry from `list`, unless it differs from the one that the page has `shown`. */
export function removeEntry<Entry extends { name: string }>(path: string, list: Entry[] | undefined, shown: Entry[] | undefined, name: string): Change[] {
  const at = list?.findIndex((entry) => entry.name === name) ?? -1;
  if (at >= 0 && !same(list?.[at], named(shown, name))) throw new Refusal(() => t("failure-412"));
  return at < 0 ? [] : [{ path: `${path}/${at}`, value: null }];
}

/** The name of a queue as desks show it. */
export function queueLabel(policy: Policy, name: string): string {
  const shown = named(policy.desk?.queue, name);
  return visibleName(shown?.[language.value] ?? shown?.en ?? name);
}
