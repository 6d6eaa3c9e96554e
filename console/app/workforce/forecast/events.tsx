// Special days and public holidays, which every new forecast uses.

import { Plus, X } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { submitted, useAction, useLoad } from "../../lib/hooks";
import { type Option, SelectField, TextField } from "../../settings/form";
import { Button, IconButton } from "../../ui/button";
import { Loading, toast } from "../../ui/feedback";
import { Card, Page, Table } from "../../ui/layout";
import { api, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { addDays, shortDay } from "../time";
import { t } from "./messages";
import { Name } from "./parts";

type Saved = Schemas["WorkforceEvents"];

/** More than the server takes, so that it says what the limit is. */
const DAYS_MAX = 1_001;

export function EventsPage(): VNode {
  const { data, error, reload } = useLoad(() => api.get<Saved>("events"), []);
  const [draft, setDraft] = useState<{ first?: string; last?: string; name?: string }>({});
  const action = useAction();
  const events = data?.days.events ?? [];
  async function save(change: Partial<Saved["days"]>): Promise<void> {
    await api.put("events", { revision: data?.revision, days: { ...data?.days, ...change } }).finally(reload);
    toast(t("events-saved"), "good");
  }
  async function add(): Promise<void> {
    const { first = "", last = first, name = "" } = draft;
    const days = Array.from({ length: DAYS_MAX }, (_, at) => addDays(first, at)).filter((day) => day <= last);
    await save({ events: [...events, ...days.map((day) => ({ day, name: name.trim() }))] });
    setDraft({});
  }
  const countries = ["cn", "us", "uk"].map((country): Option => [country, t(`holidays-${country}`)]);
  return (
    <Page title={t("events")} lead={t("events-lead")}>
      <Failure error={error ?? action.error} />
      {!data && !error && <Loading />}
      {data && (
        <>
          <Card title={t("holidays")} lead={t("holidays-lead")}>
            <div class="forecast-pick">
              <SelectField id="holidays" label={t("country")} options={[["", t("no-holidays")], ...countries]} value={data.days.holidays} disabled={action.busy}
                set={(holidays) => action.run(() => save({ holidays }))} />
            </div>
          </Card>
          <Card title={t("own-events")} lead={t("own-events-lead")}>
            <form class="stack" onSubmit={submitted(() => action.run(add))}>
              <div class="fields">
                <TextField name="name" label={t("event")} list="event-names" required value={draft.name} set={(name) => setDraft({ ...draft, name })} />
                <TextField name="first" type="date" label={t("first-day")} required value={draft.first} set={(first) => setDraft({ ...draft, first })} />
                <TextField name="last" type="date" label={t("last-day")} hint={t("last-day-hint")} min={draft.first} value={draft.last} set={(last) => setDraft({ ...draft, last })} />
              </div>
              <datalist id="event-names">{[...new Set([...events.map((event) => event.name), "day-off", "working-day"])].map((name) => <option value={name} />)}</datalist>
              <div class="row"><Button id="add-event" type="submit" icon={Plus} disabled={action.busy}>{t("add-event")}</Button></div>
            </form>
            <Table id="events" caption={t("own-events")} rows={events.toReversed()} empty={t("no-events")} columns={[
              { label: t("day"), cell: ({ day }) => <>{day} <span class="hint">{shortDay(day)}</span></> },
              { label: t("event"), cell: ({ name }) => <Name text={name} /> },
              { label: t("delete"), number: true, cell: (event) => (
                <IconButton small icon={X} label={t("remove-event", { day: event.day })} disabled={action.busy}
                  onClick={() => action.run(() => save({ events: events.filter((other) => other !== event) }))} />
              ) },
            ]} />
          </Card>
        </>
      )}
    </Page>
  );
}
