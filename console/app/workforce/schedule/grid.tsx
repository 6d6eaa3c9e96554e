// The grid of people by day. Shifts are opened, dragged, copied and removed with the pointer or the keyboard.

import { Lock, Plus, TriangleAlert } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { percent } from "../../lib/format";
import { language } from "../../lib/language";
import { visible, visibleName } from "../../lib/text";
import { paletteColor } from "../../ui/chart";
import { Badge } from "../../ui/feedback";
import { Scroller } from "../scroller";
import { hours, shortDay, times } from "../time";
import type { Simulation } from "./editing";
import { t } from "./messages";
import { type Edit, moved, pasted, type Person, type Shift, type Slot, type View } from "./model";
import { toneOf } from "./results";

interface GridProps {
  view: View;
  people: Person[];
  simulation: Simulation;
  /** Absent where the schedule can only be read. */
  edit?(edits: Edit[]): void;
  open(slot: Slot): void;
  openDay(day: string): void;
}

const PAGE_ROWS = 10;
const SLOT = "button.slot";

/** Not a component: a cell then keeps its button, and with it the focus, when its shift comes or goes. */
function shiftButton(view: View, shift: Shift, name: string): VNode {
  const breaches = view.breaches.filter((one) => one.shift === shift.id).map((one) => visible(one.text));
  const [when, type] = [times(shift.start_ms, shift.end_ms, view.zone), visibleName(shift.shift_type)];
  const notes = [shift.is_locked && t("locked"), shift.is_on_leave && t("on-leave"), shift.is_changed && t("changed"), ...breaches].filter(Boolean);
  const [span, nextDay] = when.split(" ");
  const at = view.shift_types.indexOf(shift.shift_type);
  return (
    <button type="button" class="slot shift" tabindex={-1} draggable data-shift={shift.id} data-leave={shift.is_on_leave} data-changed={shift.is_changed}
      data-breach={breaches.length > 0} style={{ "--type": `var(${at < 0 ? "--edge" : paletteColor(at)})` }}
      title={notes.join("\n") || undefined}>
      <b>{span}</b>
      <span>
        {nextDay && <b>{nextDay}</b>}
        <bdi class="ellipsis">{shift.is_on_leave ? t("on-leave") : type}</bdi>
        {shift.is_locked && <Lock size={11} aria-hidden />}
        {breaches.length > 0 && <TriangleAlert size={12} aria-hidden />}
      </span>
      <small class="unseen">{["", name, ...notes].join(", ")}</small>
    </button>
  );
}

function Row({ view, person }: { view: View; person: Person }): VNode {
  const breaches = view.breaches.filter((one) => one.person === person.id).map((one) => visible(one.text));
  const name = visibleName(person.name);
  const limits = person.max_hours ?? person.min_hours;
  function cell(day: string): VNode {
    const shifts = person.shifts.filter((shift) => shift.day === day);
    const [where, isAway] = [`${name}, ${shortDay(day)}`, person.leave.some((one) => one.days.includes(day))];
    const free = (
      <button type="button" class="slot" tabindex={-1} data-leave={isAway} aria-label={`${where}, ${t(isAway ? "on-leave" : "off")}`}>
        {isAway ? t("on-leave") : <Plus size={14} aria-hidden />}
      </button>
    );
    return (
      <td key={day} data-day={day}>
        {shifts.length > 0 ? shifts.map((shift) => shiftButton(view, shift, where)) : [free]}
      </td>
    );
  }
  // An edit changes a row or two of some hundreds.
  return useMemo(() => (
    <tr data-person={person.id}>
      <th scope="row" title={[name, ...person.skills.map(visibleName)].join("\n")}>
        <bdi class="ellipsis">{name}</bdi>
        {person.is_gone ? <Badge tone="bad">{t("gone")}</Badge> : <bdi class="ellipsis hint">{person.skills.map(visibleName).join(", ")}</bdi>}
      </th>
      {view.days.map(({ day }) => cell(day))}
      <td class="total" title={[t("tally", { nights: person.nights, weekends: person.weekends }), ...breaches].join("\n")}>
        <span data-breach={breaches.length > 0}>{breaches.length > 0 && <TriangleAlert size={12} aria-hidden />} {hours(person.paid_hours)}</span>
        {!!limits && <small class="hint">{person.min_hours ?? 0}–{person.max_hours}</small>}
      </td>
    </tr>
  ), [JSON.stringify([person, breaches, view.shift_types]), language.value]);
}

function Head({ view, simulation, openDay }: Pick<GridProps, "view" | "simulation" | "openDay">): VNode {
  return (
    <tr>
      <th scope="col">{t("agent")}</th>
      {view.days.map(({ day, people, short_hours }) => {
        const level = simulation.result?.evaluation.days.find((one) => one.day === day)?.service.service_level;
        return (
          <th scope="col" key={day} data-day={day}>
            <button type="button" title={t("open-day")} onClick={() => openDay(day)}>{shortDay(day)}</button>
            <span title={t("metric-service_level")} class="schedule-result" aria-busy={simulation.isStale}><Badge tone={toneOf(level, view.target)}>{percent(level)}</Badge></span>
            <small class="hint">{t("people-count-short", { count: people })}</small>
            <small class="short">{short_hours >= 0.05 && t("short", { hours: Math.round(short_hours * 10) / 10 })}</small>
          </th>
        );
      })}
      <th scope="col" class="total">{t("paid-hours")}</th>
    </tr>
  );
}

const slotsIn = (element?: Element | null): HTMLElement[] => [...(element?.querySelectorAll<HTMLElement>(SLOT) ?? [])];

/** Where a key leads from a slot. */
function neighbour(from: HTMLElement, event: KeyboardEvent): HTMLElement | undefined {
  const [cell, row] = [from.closest("td"), from.closest("tr")];
  if (!cell || !row) return undefined;
  const [across, rows] = [slotsIn(row), [...(row.parentElement?.children ?? [])]];
  const down = (by: number): HTMLElement | undefined => slotsIn(rows[Math.max(0, Math.min(rows.length - 1, rows.indexOf(row) + by))].children[[...row.children].indexOf(cell)])[0];
  const places: Record<string, () => HTMLElement | undefined> = {
    ArrowLeft: () => across[across.indexOf(from) - 1] ?? from,
    ArrowRight: () => across[across.indexOf(from) + 1] ?? from,
    ArrowUp: () => down(-1),
    ArrowDown: () => down(1),
    PageUp: () => down(-PAGE_ROWS),
    PageDown: () => down(PAGE_ROWS),
    Home: () => (event.ctrlKey ? down(-Infinity) : across[0]),
    End: () => (event.ctrlKey ? down(Infinity) : across.at(-1)),
  };
  return event.altKey ? undefined : places[event.key]?.();
}

export function Grid({ view, people, simulation, edit, open, openDay }: GridProps): VNode {
  const body = useRef<HTMLTableSectionElement>(null);
  /** The grid is one stop of the Tab key. A button may go while its cell stays. */
  const stop = useRef<{ cell?: Element | null; button?: HTMLElement }>({}).current;
  const dragged = useRef<Slot | undefined>(undefined);
  const [copied, setCopied] = useState<Slot & { isCut: boolean }>();

  function stopAt(button?: HTMLElement): void {
    stop.button?.setAttribute("tabindex", "-1");
    button?.setAttribute("tabindex", "0");
    Object.assign(stop, { button, cell: button?.closest("td") });
  }
  const hadFocus = !!stop.button && document.activeElement === stop.button;
  useLayoutEffect(() => {
    if (stop.button?.isConnected) return;
    stopAt(slotsIn(stop.cell?.isConnected ? stop.cell : body.current)[0]);
    if (hadFocus) stop.button?.focus();
  });
  useLayoutEffect(() => {
    const source = copied && body.current?.querySelector(`[data-shift="${copied.shift?.id}"]`);
    source?.setAttribute("data-copied", "");
    return () => source?.removeAttribute("data-copied");
  });

  const buttonOf = (event: Event): HTMLElement | null => (event.target as Element).closest<HTMLElement>(SLOT);
  function slotOf(event: Event): Slot | undefined {
    const button = buttonOf(event);
    const [person, day] = [people.find(({ id }) => id === button?.closest("tr")?.dataset.person), button?.closest("td")?.dataset.day];
    return person && day ? { person: person.id, day, shift: person.shifts.find(({ id }) => String(id) === button?.dataset.shift) } : undefined;
  }
  function paste(slot: Slot): void {
    if (copied?.shift) edit?.(copied.isCut ? moved(copied, slot) : pasted(copied.shift, slot));
    if (copied?.isCut) setCopied(undefined);
  }
  function actionOf(event: KeyboardEvent, slot: Slot): (() => void) | undefined {
    const [key, { shift }] = [`${event.ctrlKey || event.metaKey ? "^" : ""}${event.key.toLowerCase()}`, slot];
    if (!edit || event.altKey) return undefined;
    if (key === "escape" && copied) return () => setCopied(undefined);
    if (key === "^v") return () => paste(slot);
    if (!shift) return undefined;
    if (key === "^c" || key === "^x") return () => setCopied({ ...slot, isCut: key === "^x" });
    if (key === "delete" || key === "backspace") return () => event.repeat || edit([{ op: "remove", shift: shift.id }]);
    return key === "l" ? () => edit([{ op: "lock", shift: shift.id, is_locked: !shift.is_locked }]) : undefined;
  }
  function press(event: KeyboardEvent): void {
    const [button, slot] = [buttonOf(event), slotOf(event)];
    if (!button || !slot) return;
    const next = neighbour(button, event);
    const action = next ? () => next.focus() : actionOf(event, slot);
    if (!action) return;
    event.preventDefault();
    action();
  }
  function click(event: Event): void {
    const slot = slotOf(event);
    if (!slot || !(slot.shift || edit)) return;
    // Safari does not focus a button that is clicked.
    buttonOf(event)?.focus();
    open(slot);
  }
  function startDrag(event: DragEvent): void {
    dragged.current = edit && slotOf(event);
    if (dragged.current) event.dataTransfer?.setData("application/x-shift", "");
    else event.preventDefault();
  }
  function hover(event: DragEvent): void {
    if (!dragged.current || !buttonOf(event)) return;
    event.preventDefault();
    buttonOf(event)?.setAttribute("data-over", "");
  }
  function drop(event: DragEvent): void {
    const [from, to] = [dragged.current, slotOf(event)];
    event.preventDefault();
    buttonOf(event)?.removeAttribute("data-over");
    if (from?.shift && to) edit?.(event.ctrlKey || event.altKey ? pasted(from.shift, to) : moved(from, to));
  }
  return (
    <Scroller rows="tbody tr">
      <div class="schedule-grid" data-editable={!!edit}>
        <table id="grid" role="grid" aria-label={t("grid")} aria-readonly={!edit} data-revision={view.revision}>
          <thead><Head view={view} simulation={simulation} openDay={openDay} /></thead>
          <tbody ref={body} onKeyDown={press} onClick={click} onFocusIn={(event) => stopAt(buttonOf(event) ?? undefined)} onDragStart={startDrag} onDragOver={hover}
            onDragLeave={(event) => buttonOf(event)?.removeAttribute("data-over")} onDrop={drop} onDragEnd={() => (dragged.current = undefined)}>
            {people.map((person) => <Row key={person.id} view={view} person={person} />)}
          </tbody>
        </table>
      </div>
      {copied && <p class="notice accent schedule-copied" role="status">{t(copied.isCut ? "cut" : "copied-shift")}</p>}
    </Scroller>
  );
}
