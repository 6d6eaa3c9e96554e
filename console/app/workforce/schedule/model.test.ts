import { expect, test } from "vitest";
import { parseLength } from "./fields";
import { editsOf, formOf, moved, pasted, renamed, type Shift, type Terms } from "./model";

const shift = (id: number) => ({ id, shift_type: "early", start: "08:00", end: "16:00", activities: [], is_locked: false }) as unknown as Shift;
const monday = { person: "a", day: "2027-03-22", shift: shift(1) };

test("a shift that is moved onto another changes places with it", () => {
  expect(moved(monday, monday)).toEqual([]);
  expect(moved(monday, { person: "b", day: "2027-03-23" })).toEqual([{ op: "change", shift: 1, person: "b", day: "2027-03-23" }]);
  expect(moved(monday, { ...monday, person: "b", shift: shift(2) })).toEqual([{ op: "swap", shift: 1, other: 2 }]);
  expect(moved(monday, { person: "b", day: "2027-03-23", shift: shift(2) })).toEqual([
    { op: "change", shift: 1, person: "b", day: "2027-03-23" },
    { op: "change", shift: 2, person: "a", day: "2027-03-22" },
  ]);
  expect(pasted(shift(7), monday)).toEqual([{ op: "change", shift: 1, shift_type: "early", start: "08:00" }]);
});

test("the dialog sends only what was changed, and an end that was typed", () => {
  const first = formOf(monday, { people: [], shift_types: ["early"] });
  expect(editsOf(monday, first, first)).toEqual([]);
  expect(editsOf(monday, first, { ...first, start: "09:00", end: undefined })).toEqual([{ op: "change", shift: 1, start: "09:00" }]);
  expect(editsOf(monday, first, { ...first, start: "09:00" })).toEqual([{ op: "change", shift: 1, start: "09:00", end: "16:00" }]);
  expect(editsOf(monday, first, { ...first, is_locked: true })).toEqual([{ op: "lock", shift: 1, is_locked: true }]);
});

test("preferences and rotations follow a shift type that is renamed or removed", () => {
  const terms = { preferred_shift_types: ["early", "late"], rotation: { shift_types: ["late"], from: "2027-03-22" } } as Terms;
  expect(renamed(terms, new Map([["early", "dawn"]]))).toEqual({ preferred_shift_types: ["dawn"], rotation: null });
  expect(renamed(terms, new Map([["late", "night"]])).rotation).toEqual({ shift_types: ["night"], from: "2027-03-22" });
});

test("a length is written in hours", () => {
  expect(["8:30", "8,5", "8.5", "８：３０", "0", "8:60", "25", "-1", "long"].map(parseLength)).toEqual([510, 510, 510, 510, 0, null, null, null, null]);
});
