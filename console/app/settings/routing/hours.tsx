// Opening hours: a field for each weekday, dates that differ, and the queues that follow them.

import { Clock } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { zone } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Badge } from "../../ui/feedback";
import { type Column, Page, Table } from "../../ui/layout";
import { binder, CheckField, Editor, HoursField, type PageProps, Refusal, Section, TextField } from "../form";
import { listHandOverQueues } from "../resources/api";
import { aiQueuesOf } from "../resources/kinds/ai-queue";
import { actionColumn, AddButton, AddPart, EditButton, FormPage, ListCard, Named, Part, Pending, type Place, placeOf, useRowActions } from "../team/list";
import { t } from "./messages";
import { type Change, changePolicy, difference, mergeEntry, named, type Policy, queueLabel, readPolicy, removeEntry, same, type Schedule } from "./policy";
import { withHours } from "./queue-draft";
import { datesOf, DAYS, exceptionsOf, rangesOf, weekOf } from "./week";
import "./routing.css";

const WEEKDAYS = 5;

const followers = (policy: Policy, name?: string): string[] => policy.queue.filter(({ hours }) => hours && hours === name).map((queue) => queue.name);

function HoursForm({ policy, entry, writable, place, saved }: { policy: Policy; entry?: Schedule; writable: boolean; place: Place; saved(): Promise<void> }): VNode {
  const [{ before, first, warned }] = useState(() => ({
    before: entry,
    first: {
      name: entry?.name, zone: entry?.zone ?? zone, week: weekOf(entry ? entry.open : { "mon-fri": "09:00-18:00" }),
      exceptions: exceptionsOf(entry?.except), queues: followers(policy, entry?.name),
    },
    warned: new Set<string>(),
  }));
  const [draft, setDraft] = useState(first);
  const { week, exceptions, queues } = draft;
  const bind = binder(draft, setDraft);
  const title = before ? visibleName(before.name) : t("add-hours");
  const handOverQueues = useLoad(listHandOverQueues, []).data;
  /** AI agents' queues go with the queue that they hand over to, unless they have other hours. */
  function choose(name: string, on: boolean): void {
    const isAlike = (other: string): boolean => named(policy.queue, other)?.hours === named(policy.queue, name)?.hours;
    const chosen = [name, ...(handOverQueues?.includes(name) ? aiQueuesOf({ ...policy }).filter(isAlike) : [])];
    bind("queues").set(on ? [...new Set([...queues, ...chosen])] : queues.filter((one) => !chosen.includes(one)));
  }
  async function save(): Promise<void> {
    const [name, except] = [before?.name ?? draft.name?.trim() ?? "", datesOf(exceptions)];
    if (except === null) throw new Refusal(() => t("date-twice"));
    const after = { ...before, name, zone: draft.zone.trim(), open: before && same(week, first.week) ? before.open : rangesOf(week), except };
    const assigned = (now: Policy): Change[] => now.queue.flatMap((queue, at) => {
      const [was, is] = [first.queues.includes(queue.name), queues.includes(queue.name)];
      return was === is || (was && queue.hours !== name) ? [] : difference(`/queue/${at}`, queue, withHours(queue, is ? name : undefined));
    });
    await changePolicy((now) => [...mergeEntry("/hours", now.hours, before, after, warned), ...assigned(now)]);
    await saved();
  }
  return (
    <FormPage title={title} back={t("tab-hours")} place={place}>
      <Editor title={title} writable={writable} dirty={!same(first, draft)} save={save} close={place.close}>
        <Section title={t("basics")}>
          <div class="fields">
            <TextField label={t("name")} hint={t("fixed-name")} required bytes={64} disabled={!!before} {...bind("name")} />
            <TextField label={t("field-zone")} required list="zones" {...bind("zone")} />
          </div>
          <datalist id="zones">{Intl.supportedValuesOf("timeZone").map((one) => <option value={one} />)}</datalist>
        </Section>
        <Section title={t("field-open")} lead={t("week-lead")}>
          <div class="hours-week">
            {DAYS.map((day, at) => <HoursField label={t(`day-${day}`)} name={day} value={week[at]} set={(hours) => bind("week").set(week.with(at, hours))} />)}
          </div>
          <div><Button small id="copy-monday" onClick={() => bind("week").set(week.map((hours, at) => (at < WEEKDAYS ? week[0] : hours)))}>{t("copy-monday")}</Button></div>
        </Section>
        <Section title={t("field-except")} lead={t("exceptions-lead")}>
          {exceptions.map((row, at) => {
            const bindRow = binder(row, (changed) => bind("exceptions").set(exceptions.with(at, changed)), `except-${at}-`);
            return (
              <Part label={t("exception-number", { number: at + 1 })} remove={() => bind("exceptions").set(exceptions.toSpliced(at, 1))}>
                <TextField label={t("date-from")} type="date" required {...bindRow("from")} />
                <TextField label={t("date-to")} type="date" min={row.from} {...bindRow("to")} />
                <HoursField label={t("open")} {...bindRow("hours")} />
              </Part>
            );
          })}
          <AddPart id="add-exception" label={t("add-exception")} add={() => bind("exceptions").set([...exceptions, {}])} />
        </Section>
        <Section title={t("followers")} lead={t("followers-lead")}>
          <div class="fields">
            {policy.queue.map(({ name, hours }) => (
              <CheckField
                key={name} label={queueLabel(policy, name)} data-follows={name} hint={hours && hours !== before?.name ? t("follows-other", { name: visibleName(hours) }) : undefined}
                value={queues.includes(name)} set={(on) => choose(name, on)}
              />
            ))}
          </div>
        </Section>
      </Editor>
    </FormPage>
  );
}

function weekText({ open }: Schedule): VNode[] {
  return Object.entries(rangesOf(weekOf(open))).map(([days, hours]) => <div>{days.split("-").map((day) => t(`day-${day}`)).join("–")} <span class="hint">{hours}</span></div>);
}

export function Hours({ writable, parts }: PageProps): VNode {
  const { data, error, reload } = useLoad(readPolicy, []);
  const actions = useRowActions(error);
  const [place, title] = [placeOf(["hours"], parts), t("tab-hours")];
  if (!data) return <Pending title={title} error={error} />;
  const policy = data.document;
  if (place.open !== undefined) {
    const entry = named(policy.hours, place.open);
    if (!entry && (place.open || !writable)) return <FormPage title={title} back={title} place={place} />;
    return <HoursForm key={place.open} policy={policy} entry={entry} writable={writable} place={place} saved={reload} />;
  }
  const labels = (now: Policy, name: string): string => followers(now, name).map((queue) => queueLabel(now, queue)).join(t("comma"));
  const remove = (name: string): Promise<void> => changePolicy((now) => {
    if (labels(now, name)) throw new Refusal(() => t("hours-in-use", { queues: labels(now, name) }));
    return removeEntry("/hours", now.hours, policy.hours, name);
  }).then(reload);
  const columns: Column<Schedule>[] = [
    { label: t("name"), cell: (row) => <Named name={row.name}>{row.zone}</Named> },
    {
      label: t("open"),
      cell: (row) => <>{weekText(row)}{row.except && <div class="hint">{t("exception-count", { count: Object.keys(row.except).length })}</div>}</>,
    },
    { label: t("tab-queues"), cell: ({ name }) => labels(policy, name) || <Badge tone="warn">{t("unused")}</Badge> },
    actionColumn(({ name }) => (
      <><EditButton id={name} name={name} writable={writable} open={() => place.edit(name)} />{writable && actions.removeButton(name, name, () => remove(name))}</>
    )),
  ];
  return (
    <Page title={title} lead={t("hours-lead")} actions={writable && <AddButton label={t("add-hours")} place={place} />}>
      {actions.view}
      <ListCard count={policy.hours?.length ?? 0} icon={Clock} none={t("no-hours")} hint={t("no-hours-hint")}>
        <Table caption={title} columns={columns} rows={policy.hours} attributes={({ name }) => ({ key: name })} />
      </ListCard>
    </Page>
  );
}
