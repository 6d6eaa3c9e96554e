// The schedule's types, and what the pages' gestures mean as edits.

import type { Schemas } from "../api";

export type View = Schemas["WorkforceScheduleView"];
export type Person = View["people"][number];
export type Shift = Person["shifts"][number];
export type Edit = Schemas["WorkforceEdit"];
export type Evaluated = Schemas["WorkforceScheduleEvaluation"];
export type Weeks = Schemas["WorkforceScheduleList"]["schedules"];
export type SettingsView = Schemas["WorkforceScheduleSettingsView"];
export type Settings = SettingsView["settings"];
export type ShiftType = Settings["shift_types"][number];
export type Terms = Settings["people"][number];

/** A person's day, or one of the shifts that start on it. */
export interface Slot {
  person: string;
  day: string;
  shift?: Shift;
}

/** Moving a shift onto another exchanges their places. */
export function moved(from: Slot, to: Slot): Edit[] {
  const put = (shift: Shift, { person, day }: Slot): Edit => ({ op: "change", shift: shift.id, person, day });
  if (!from.shift || (from.person === to.person && from.day === to.day)) return [];
  if (!to.shift) return [put(from.shift, to)];
  return from.day === to.day ? [{ op: "swap", shift: from.shift.id, other: to.shift.id }] : [put(from.shift, to), put(to.shift, from)];
}

/** A copy takes the place of the shift that is there. */
export function pasted({ shift_type, start }: Shift, { person, day, shift }: Slot): Edit[] {
  return [shift ? { op: "change", shift: shift.id, shift_type, start } : { op: "add", person, day, shift_type, start }];
}

/** The terms after shift types were renamed or removed. `names` leads from each old name to the new one. */
export function renamed(terms: Terms, names: Map<string, string>): Terms {
  const follow = (old: string[] = []): string[] => old.flatMap((name) => names.get(name) ?? []);
  const turns = follow(terms.rotation?.shift_types);
  const rotation = terms.rotation && turns.length > 0 ? { ...terms.rotation, shift_types: turns } : null;
  return { ...terms, preferred_shift_types: follow(terms.preferred_shift_types), rotation };
}

export const matches = (search: string, ...texts: string[]): boolean => texts.some((text) => text.toLowerCase().includes(search.trim().toLowerCase()));

export type Activity = Pick<Shift["activities"][number], "kind" | "start" | "length_min" | "is_paid">;

/** What the shift dialog edits. */
export interface ShiftForm {
  person: string;
  day: string;
  shift_type: string;
  start?: string;
  end?: string;
  activities: Activity[];
  is_locked: boolean;
}

/** A new shift starts out like the person's others. */
export function formOf({ person, day, shift }: Slot, view: Pick<View, "people" | "shift_types">): ShiftForm {
  const like = shift ?? view.people.find(({ id }) => id === person)?.shifts.find((one) => view.shift_types.includes(one.shift_type));
  const activities = shift?.activities.map(({ kind, start, length_min, is_paid }) => ({ kind, start, length_min, is_paid })) ?? [];
  return { person, day, shift_type: like?.shift_type ?? view.shift_types[0], start: like?.start, end: shift?.end, activities, is_locked: !!shift?.is_locked };
}

/** Names only what was changed, so that the server moves the rest along. */
export function editsOf({ shift }: Slot, first: ShiftForm, form: ShiftForm): Edit[] {
  const { person, day, shift_type, start, activities, is_locked } = form;
  if (!shift) return [{ op: "add", person, day, shift_type, start }];
  const keys = (["person", "day", "shift_type", "start", "end"] as const).filter((key) => form[key] !== undefined && form[key] !== first[key]);
  const keepsEnd = form.end !== undefined && (keys.includes("start") || keys.includes("shift_type"));
  const edits: (Edit | false)[] = [
    keys.length > 0 && { op: "change", shift: shift.id, ...Object.fromEntries(keys.map((key) => [key, form[key]])), ...(keepsEnd && { end: form.end }) },
    activities !== first.activities && { op: "activities", shift: shift.id, activities },
    is_locked !== first.is_locked && { op: "lock", shift: shift.id, is_locked },
  ];
  return edits.filter((edit) => !!edit);
}
