// One week's schedule: the grid or a day's timeline, between its headline figures and its charts.

import { Redo2, Undo2 } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { percent } from "../../lib/format";
import { navigate, route } from "../../lib/route";
import { visible } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { Badge, Loading, Notice } from "../../ui/feedback";
import { Card, Page } from "../../ui/layout";
import { Segments } from "../../ui/segments";
import { isLocal } from "../api";
import { EqualCommand } from "../command";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { dayTime, shortDay, threshold } from "../time";
import { Actions, WeekPicker } from "./actions";
import { Day } from "./day";
import { type Editing, type Simulation, useEditing, useSimulation } from "./editing";
import { Grid } from "./grid";
import { t } from "./messages";
import { matches, type Slot, type View, type Weeks } from "./model";
import { Breaches, Charts, Headlines, Queues } from "./results";
import { ShiftDialog } from "./shift";

function Status({ view }: { view: View }): VNode {
  const published = typeof view.published_ms === "number" && t("published-at", { time: dayTime(view.published_ms, view.zone) });
  const draft = view.version > 0 ? t("draft-changes", { count: view.changes }) : t("draft");
  return (
    <p id="week-status" class="hint schedule-status" data-draft={view.is_draft}>
      {!isLocal && <Badge tone={view.is_draft ? "warn" : "good"}>{view.is_draft ? draft : t("published")}</Badge>} {[t("target", { share: percent(view.target), within: threshold(view.within_s) }), view.zone, published].filter(Boolean).join(" · ")}
    </p>
  );
}

function Body({ view, editing, simulation, isReadOnly }: { view: View; editing: Editing; simulation: Simulation; isReadOnly: boolean }): VNode {
  const [search, setSearch] = useState("");
  const [slot, open] = useState<Slot>();
  const { query } = route.value;
  const day = view.days.find((one) => one.day === query.get("day"));
  const openDay = (to: string): void => navigate(href("schedule", [view.week], { version: query.get("version"), day: to }));
  const people = view.people.filter((one) => matches(search, one.name, ...one.skills, ...one.shifts.map((shift) => shift.shift_type)));
  const spans = [{ value: "", label: t("whole-week") }, ...view.days.map((one) => ({ value: one.day, label: shortDay(one.day), attributes: { "data-span": one.day } }))];
  function undoByKey(event: KeyboardEvent): void {
    const key = event.key.toLowerCase();
    if (!(event.ctrlKey || event.metaKey) || !["z", "y"].includes(key) || event.target instanceof HTMLInputElement) return;
    event.preventDefault();
    (key === "y" || event.shiftKey ? editing.redo : editing.undo)?.();
  }
  return (
    <>
      <Status view={view} />
      {view.notes.map((note) => <Notice>{visible(note)}</Notice>)}
      <Headlines view={view} simulation={simulation} />
      {!!simulation.error && <div class="row"><div class="grow"><Failure error={simulation.error} /></div><Button onClick={simulation.retry}>{t("retry")}</Button></div>}
      <section class="card stack" onKeyDown={undoByKey}>
        <div class="row">
          <Segments label={t("span")} options={spans} value={day?.day ?? ""} onChoose={openDay} />
          <input id="find-person" class="schedule-search" type="search" aria-label={t("find-person")} placeholder={t("find-person")} value={search}
            onInput={(event) => setSearch(event.currentTarget.value)} />
          {!isReadOnly && <IconButton id="undo" icon={Undo2} label={t("undo")} disabled={!editing.undo} onClick={editing.undo} />}
          {!isReadOnly && <IconButton id="redo" icon={Redo2} label={t("redo")} disabled={!editing.redo} onClick={editing.redo} />}
        </div>
        <Failure error={editing.error} />
        {day && <Day view={view} day={day} people={people} open={open} />}
        {!day && <Grid view={view} people={people} simulation={simulation} edit={isReadOnly ? undefined : editing.attempt} open={open} openDay={openDay} />}
        {!day && people.length === 0 && <p class="hint">{t("none")}</p>}
        {!day && !isReadOnly && <p class="hint">{t("grid-hint")}</p>}
      </section>
      <Charts view={view} simulation={simulation} day={day} />
      {view.breaches.length > 0 && <Card id="breaches" title={t("breaches")}><Breaches view={view} open={open} /></Card>}
      <Queues simulation={simulation} />
      {!isReadOnly && <EqualCommand title={t("command-build")} label={t("command-build-lead")} command={view.command} />}
      {!isReadOnly && <EqualCommand id="evaluation-command" title={t("command-simulate")} command={simulation.result?.command} />}
      {slot && <ShiftDialog view={view} slot={slot} apply={isReadOnly ? undefined : editing.apply} close={() => open(undefined)} />}
    </>
  );
}

export function Week({ week, weeks, isReadOnly, onListed }: { week: string; weeks: Weeks; isReadOnly: boolean; onListed(): Promise<void> }): VNode {
  const editing = useEditing(week, isReadOnly);
  const { view, error } = editing;
  const simulation = useSimulation(view, isReadOnly);
  const reload = (): Promise<unknown> => Promise.all([editing.reload(), onListed()]);
  const actions = (
    <>
      {weeks.length > 0 && <WeekPicker week={week} weeks={weeks} />}
      {view && <Actions view={view} simulation={simulation} isReadOnly={isReadOnly} reload={reload} />}
    </>
  );
  return (
    <Page id="schedule" title={t("schedule")} actions={actions}>
      {view ? <Body view={view} editing={editing} simulation={simulation} isReadOnly={isReadOnly} /> : error ? <Failure error={error} /> : <Loading />}
    </Page>
  );
}
