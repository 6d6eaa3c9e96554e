import { act, fireEvent, render, renderHook, waitFor } from "@testing-library/preact";
import { expect, test, vi } from "vitest";
import { ApiError } from "../../api/client";
import { api } from "../api";
import { Day } from "./day";
import { useEditing, useSimulation } from "./editing";
import { Grid } from "./grid";
import type { Edit, ShiftType, View } from "./model";
import { TypeFields } from "./shift-types";

const DAYS = ["2027-03-22", "2027-03-23"];
const SHIFT = { id: 1, day: DAYS[0], start: "22:00", shift_type: "night", start_ms: Date.parse("2027-03-22T21:00Z"), end_ms: Date.parse("2027-03-23T05:00Z") };
const REMOVE: Edit[] = [{ op: "remove", shift: 1 }];

function week(revision: number, shifts: object[] = [SHIFT]): View {
  const people = [{ id: "a", shifts }, { id: "b", shifts: [] }].map((one) => ({ ...one, name: one.id, skills: [], leave: [], nights: 0, weekends: 0 }));
  return { week: DAYS[0], zone: "Europe/Berlin", revision, people, days: DAYS.map((day) => ({ day })), breaches: [], shift_types: ["night"] } as unknown as View;
}

test("the keyboard moves, copies and removes shifts, and keeps its place", () => {
  const edit = vi.fn();
  const grid = (view: View) => <Grid view={view} people={view.people} simulation={{ isStale: true, retry() {} }} edit={edit} open={() => {}} openDay={() => {}} />;
  const { container, rerender } = render(grid(week(1)));
  const press = (key: string, ctrlKey = false) => fireEvent.keyDown(document.activeElement ?? container, { key, ctrlKey });
  const stops = container.querySelectorAll<HTMLElement>("tbody [tabindex='0']");
  expect([...stops].map((one) => one.textContent)).toEqual(["22:00–06:00+1night, a, Mon, Mar 22"]);
  stops[0].focus();
  press("x", true);
  press("ArrowDown");
  press("ArrowRight");
  const isMarked = () => ["[role=status]", "[data-copied]"].map((part) => !!container.querySelector(part));
  expect(isMarked()).toEqual([true, true]);
  press("v", true);
  expect(isMarked()).toEqual([false, false]);
  press("ArrowUp");
  press("Home");
  press("Delete");
  expect(edit.mock.calls).toEqual([[[{ op: "change", shift: 1, person: "b", day: DAYS[1] }]], [REMOVE]]);
  rerender(grid(week(2, [])));
  expect(container.querySelector(".shift")).toBeNull();
  expect(document.activeElement).toBe(container.querySelector("tbody .slot"));
});

test("quick edits go in turn, and a colleague's edit ends what can be undone", async () => {
  const get = vi.spyOn(api, "get").mockResolvedValue(week(1));
  const post = vi.spyOn(api, "post").mockImplementation(async (_, body) => ({ schedule: week((body as View).revision + 1), undo: REMOVE }));
  const { result } = renderHook(() => useEditing(DAYS[0], false));
  await act(async () => void (await Promise.all([result.current.apply(REMOVE), result.current.apply(REMOVE)])));
  expect(post.mock.calls.map(([, body]) => (body as View).revision)).toEqual([1, 2]);
  get.mockResolvedValue(week(9));
  post.mockRejectedValue(new ApiError({ type: "/problems/stale-revision", status: 409 }));
  result.current.undo?.();
  await waitFor(() => expect(result.current.error).toBeInstanceOf(ApiError));
  expect([result.current.view?.revision, result.current.undo]).toEqual([9, undefined]);
  vi.restoreAllMocks();
});

test("edits made during a simulation share the next one", async () => {
  const answers: ((result: unknown) => void)[] = [];
  vi.spyOn(api, "get").mockImplementation(() => new Promise((done) => answers.push(done)));
  const { result, rerender } = renderHook((view: View) => useSimulation(view, false), { initialProps: week(1) });
  rerender(week(2));
  rerender(week(3));
  answers[0]({ revision: 1 });
  await waitFor(() => expect(answers).toHaveLength(2));
  expect(result.current.isStale).toBe(true);
  answers[1]({ revision: 3 });
  await waitFor(() => expect(result.current).toMatchObject({ isStale: false, result: { revision: 3 }, before: { revision: 1 } }));
  expect(answers).toHaveLength(2);
  vi.restoreAllMocks();
});

test("a day tells last night's shift from its own", () => {
  const view = week(1, [{ ...SHIFT, activities: [] }]);
  const day = { day: DAYS[1], start_ms: Date.parse("2027-03-22T23:00Z"), end_ms: Date.parse("2027-03-23T23:00Z") } as View["days"][number];
  const { container } = render(<Day view={view} day={day} people={view.people} open={() => {}} />);
  expect(container.querySelector(".timeline-end")?.textContent).toMatch(/day before until .?06:00/);
});

test("a break that no longer fits its shift says so at its own field, in hours", () => {
  const breaks = [{ kind: "break", earliest_min: 375, latest_min: 435, length_min: 15, is_paid: true }];
  const { container } = render(<TypeFields type={{ name: "day", length_min: 450, breaks } as ShiftType} at={0} change={() => {}} />);
  expect([...container.querySelectorAll<HTMLInputElement>("[aria-invalid=true]")].map((one) => one.name)).toEqual(["0.breaks.0.latest_min"]);
  expect(container.querySelector(".field-error")?.textContent).toMatch(/6:15.+7:10/);
});
