// A forecast's overrides. Adding or removing one makes a new version.

import { Plus, X } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count, seconds } from "../../lib/format";
import { submitted, useAction } from "../../lib/hooks";
import { navigate } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { binder, NumberField, type Option, SelectField, TextField } from "../../settings/form";
import { Button, IconButton } from "../../ui/button";
import { toast } from "../../ui/feedback";
import { Card, Field, Table } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { api, path, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { t } from "./messages";
import { dayRange, lastDay, Name, signedPercent, type Version } from "./parts";

export type Override = Schemas["WorkforceOverride"];
type Forecast = Schemas["WorkforceForecast"];

const timeText = (minute: number): string => [Math.floor(minute / 60), minute % 60].map((part) => String(part).padStart(2, "0")).join(":");

async function revise({ summary }: Forecast, overrides: Override[]): Promise<void> {
  const { id } = await api.post<Version>(path`forecasts/${summary.id}/versions`, { overrides });
  toast(t("version-saved", { id }), "good");
  navigate(href("forecast", [id]));
}

export function OverrideDialog({ forecast, draft, onClose }: { forecast: Forecast; draft: Override; onClose(): void }): VNode {
  const [{ summary }, [override, set], { busy, error, run }] = [forecast, useState(draft), useAction()];
  const bind = binder(override, set);
  const day = (key: "first" | "last"): VNode => (
    <input type="date" name={key} required min={key === "last" ? override.first : summary.first} max={lastDay(summary)} value={override[key]}
      onInput={({ currentTarget: { value } }) => set({ ...override, [key]: value, ...(key === "first" && value > override.last && { last: value }) })} />
  );
  // An end at 00:00 is the end of the day, as is none.
  const time = (key: "from_minute" | "until_minute"): VNode => (
    <input type="time" name={key} onInput={(event) => set({ ...override, [key]: event.currentTarget.valueAsNumber / 60_000 || undefined })} />
  );
  const queues = summary.queues.map((queue): Option => [queue, visibleName(queue)]);
  return (
    <Dialog wide title={t("add-override")} onClose={onClose}>
      <form class="stack" onSubmit={submitted(() => run(() => revise(forecast, [...forecast.overrides, override])))}>
        <SelectField label={t("queue")} options={[["", t("all-queues")], ...queues]} {...bind("queue")} />
        <div class="fields"><Field label={t("first-day")}>{day("first")}</Field><Field label={t("last-day")}>{day("last")}</Field></div>
        <div class="fields"><Field label={t("from-time")} hint={t("times-hint")}>{time("from_minute")}</Field><Field label={t("until-time")}>{time("until_minute")}</Field></div>
        <div class="fields">
          <NumberField label={t("change-by")} hint={t("change-by-hint")} fraction min={-100} max={10_000} disabled={override.contacts !== undefined} {...bind("percent")} />
          <NumberField label={t("set-contacts")} hint={t("set-contacts-hint")} fraction min={0} disabled={override.percent !== undefined} {...bind("contacts")} />
          <NumberField label={t("set-aht")} fraction min={20} max={10_800} {...bind("aht_s")} />
        </div>
        <TextField label={t("reason")} {...bind("note")} />
        <Failure error={error} />
        <div class="row actions">
          <Button onClick={onClose}>{t("cancel")}</Button>
          <Button id="save-override" type="submit" kind="primary" disabled={busy}>{t("save-version")}</Button>
        </div>
      </form>
    </Dialog>
  );
}

function when({ first, last, from_minute: from, until_minute: until }: Override): string {
  return `${dayRange(first, last)}${from || until ? `, ${timeText(from ?? 0)}–${timeText(until ?? 1440)}` : ""}`;
}

function change({ percent, contacts, aht_s }: Override): string {
  const volume = typeof percent === "number" ? signedPercent(percent / 100) : typeof contacts === "number" && t("contacts-in-all", { n: count(contacts) });
  return [volume, aht_s && `${t("aht")} ${seconds(aht_s)}`].filter(Boolean).join(" · ");
}

export function Overrides({ forecast, onAdd }: { forecast: Forecast; onAdd(): void }): VNode {
  const { busy, error, run } = useAction();
  const remove = (override: Override): Promise<void> => run(() => revise(forecast, forecast.overrides.filter((other) => other !== override)));
  return (
    <Card title={t("overrides")} lead={t("overrides-lead")} actions={<Button id="add-override" icon={Plus} onClick={onAdd}>{t("add-override")}</Button>}>
      {forecast.overrides.length > 0 && (
        <Table id="overrides" caption={t("overrides")} rows={forecast.overrides} columns={[
          { label: t("when"), cell: when },
          { label: t("queue"), cell: (override) => <Name text={override.queue ?? t("all-queues")} /> },
          { label: t("change"), cell: change },
          { label: t("reason"), cell: (override) => <Name text={override.note ?? ""} /> },
          { label: t("delete"), number: true, cell: (override) => <IconButton small icon={X} label={t("remove-override")} disabled={busy} onClick={() => remove(override)} /> },
        ]} />
      )}
      <Failure error={error} />
    </Card>
  );
}
