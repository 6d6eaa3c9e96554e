// The people who can be scheduled, and their terms. A node knows its people; in `tidegate planner` they are listed here.

import { Pencil, Trash2, UserPlus, Users } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { UNKNOWN } from "../../lib/format";
import { freshId, visibleName } from "../../lib/text";
import { Editor, LinesField } from "../../settings/form";
import { Button } from "../../ui/button";
import { Badge, Empty } from "../../ui/feedback";
import { Card, type Column, Page, Table } from "../../ui/layout";
import { Confirm, Dialog } from "../../ui/overlay";
import { isLocal } from "../api";
import { dayLabel, weekdayName } from "../time";
import { t } from "./messages";
import { matches, type Terms } from "./model";
import { type SettingsProps, WithSettings } from "./settings";
import { TermsForm } from "./terms";

const NO_TERMS = { is_scheduled: true, queues: [], availability: [], leave: [], preferred_shift_types: [], preferred_days_off: [] };

const listed = (texts: string[] = [], none = UNKNOWN, between = ", "): VNode => <bdi>{texts.map(visibleName).join(between) || none}</bdi>;

function hoursText({ min_hours: min, max_hours: max }: Terms): string {
  if (typeof max !== "number") return min ? t("hours-from", { min }) : UNKNOWN;
  return min ? t("hours-between", { min, max }) : t("hours-to", { max });
}

function AddPeople({ add, close }: { add(names: string[]): Promise<void>; close(): void }): VNode {
  const [names, setNames] = useState<string[]>();
  return (
    <Dialog title={t("add-people")} onClose={close}>
      <Editor title={t("add-people")} saveLabel={t("add")} save={() => add((names ?? []).map((name) => name.replace(/\t+/g, " ")))} close={close}>
        <LinesField label={t("names")} hint={t("names-hint")} name="names" rows={8} required value={names} set={setNames} />
      </Editor>
    </Dialog>
  );
}

function List({ settings, roster, save }: SettingsProps): VNode {
  const [search, setSearch] = useState("");
  const [picked, setPicked] = useState<string[]>([]);
  const [open, setOpen] = useState<"add" | "remove" | Terms[]>();
  const close = (): void => setOpen(undefined);
  const { people } = settings;
  const skills = new Map(roster?.map((one) => [one.id, one.skills]));
  const skillsOf = (terms: Terms): string[] => skills.get(terms.person) ?? terms.queues ?? [];
  const shown = people.filter((terms) => matches(search, terms.name, ...skillsOf(terms)));
  const chosen = shown.filter((terms) => picked.includes(terms.person));
  const toggle = ({ person }: Terms): void => setPicked(picked.includes(person) ? picked.filter((one) => one !== person) : [...picked, person]);
  const savePeople = (changed: Terms[]): Promise<void> => save({ ...settings, people: changed });
  const addButton = isLocal && <Button id="add-people" kind="primary" icon={UserPlus} onClick={() => setOpen("add")}>{t("add-people")}</Button>;
  const columns: Column<Terms>[] = [
    {
      label: t("person-name"),
      cell: (terms) => (
        <span class="row schedule-person">
          <input type="checkbox" aria-label={t("pick", { name: visibleName(terms.name) })} checked={picked.includes(terms.person)} onChange={() => toggle(terms)} />
          <button type="button" data-terms onClick={() => setOpen([terms])}><bdi>{visibleName(terms.name)}</bdi></button>
          {!terms.is_scheduled && <Badge>{t("not-scheduled")}</Badge>}
        </span>
      ),
    },
    { label: t(isLocal ? "queues" : "skills"), cell: (terms) => listed(skillsOf(terms), isLocal ? t("all") : UNKNOWN) },
    { label: t("hours-a-week"), cell: hoursText },
    {
      label: t("availability"),
      cell: ({ availability }) =>
        listed(availability?.map(({ weekdays, from, until }) => `${weekdays.map(weekdayName).join(" ")} ${from || until ? `${from ?? "00:00"}–${until ?? "24:00"}` : ""}`), t("any-time")),
    },
    { label: t("leave"), cell: ({ leave }) => listed(leave?.map(({ first, last }) => [...new Set([first, last])].map(dayLabel).join(" – ")), UNKNOWN, "; ") },
    { label: t("preferences"), cell: (terms) => listed([...(terms.preferred_shift_types ?? []), ...(terms.preferred_days_off ?? []).map((at) => t("day-off", { day: weekdayName(at) }))]) },
    { label: t("rotation"), cell: ({ rotation }) => listed(rotation?.shift_types, UNKNOWN, " → ") },
  ];
  return (
    <Card>
      {people.length === 0 && <Empty icon={Users} title={t("no-people")}>{t(isLocal ? "no-people-local" : "no-people-node")}{addButton}</Empty>}
      {people.length > 0 && (
        <>
          <div class="row">
            <input type="search" aria-label={t("find-person")} placeholder={t("find-person")} value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
            <Button id="pick-all" kind="quiet" onClick={() => setPicked(chosen.length > 0 ? [] : shown.map(({ person }) => person))}>{t(chosen.length > 0 ? "pick-none" : "pick-all")}</Button>
            <span class="grow" />
            {chosen.length > 0 && <Button id="edit-people" icon={Pencil} onClick={() => setOpen(chosen)}>{t("edit-people", { count: chosen.length })}</Button>}
            {chosen.length > 0 && isLocal && <Button id="remove-people" kind="danger" icon={Trash2} onClick={() => setOpen("remove")}>{t("remove")}</Button>}
            {addButton}
          </div>
          <Table id="people" caption={t("people")} columns={columns} rows={shown} attributes={({ person }) => ({ key: person, "data-person": person })} />
        </>
      )}
      {open === "add" && <AddPeople close={close} add={(names) => savePeople([...people, ...names.map((name) => ({ ...NO_TERMS, person: freshId(), name }))])} />}
      {open === "remove" && (
        <Confirm title={t("remove-people", { count: chosen.length })} action={t("remove")} onClose={close} onConfirm={() => savePeople(people.filter((one) => !chosen.includes(one)))}>
          {listed(chosen.map(({ name }) => name))}
        </Confirm>
      )}
      {Array.isArray(open) && (
        <Dialog wide title={open.length > 1 ? t("edit-people", { count: open.length }) : visibleName(open[0].name)} onClose={close}>
          <TermsForm first={open[0]} others={open.length - 1} pointer={`/settings/people/${people.indexOf(open[0])}`} types={settings.shift_types.map(({ name }) => name)}
            save={(changed) => savePeople(people.map((one) => (open.includes(one) ? { ...one, ...changed } : one)))} close={close} />
        </Dialog>
      )}
    </Card>
  );
}

export const PeoplePage = (): VNode => <Page title={t("people")} lead={t("people-lead")}><WithSettings view={List} /></Page>;
