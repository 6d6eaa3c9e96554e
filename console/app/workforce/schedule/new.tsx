// Builds a week's schedule from a forecast.

import { ChartSpline, Sparkles } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { submitted, useLoad } from "../../lib/hooks";
import { navigate, route } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { SelectField } from "../../settings/form";
import { Button } from "../../ui/button";
import { Empty, Loading, Notice } from "../../ui/feedback";
import { Card, Field, Page } from "../../ui/layout";
import { api, isLocal, path, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { type Job, JobProgress, useJob } from "../job";
import { href } from "../registry";
import { addDays, dayLabel, dayTime, mondayOf, shortDay } from "../time";
import { lengthText } from "./fields";
import { t } from "./messages";
import type { Settings, View, Weeks } from "./model";
import { readSettings } from "./settings";

type Forecast = Schemas["WorkforceForecastSummary"];

export const weekLabel = (week: string): string => `${shortDay(week)} – ${dayLabel(addDays(week, 6))}`;

/** The days on which a week inside the forecast can start. A week may replace another, but not overlap it. */
function startsOf({ first, days }: Forecast, weeks: Weeks): string[] {
  const isFree = (day: string): boolean => weeks.every(({ week }) => week === day || addDays(week, 7) <= day || addDays(day, 7) <= week);
  return Array.from({ length: Math.max(0, days - 6) }, (_, at) => addDays(first, at)).filter(isFree);
}

function Inputs({ shift_types, rules, people }: Settings): VNode {
  const count = people.filter((one) => one.is_scheduled).length;
  const kept = [t("rule-rest", { hours: rules.rest_hours }), t("rule-shifts", { count: rules.shifts_a_week }), rules.same_start && t("same-start"), rules.days_off_together && t("days-off-together")];
  const change = (page: string): VNode => <a class="button small" href={href(page)}>{t("edit")}</a>;
  return (
    <div class="schedule-inputs">
      <Card title={t("shift-types")} actions={change("shift-types")}>
        <ul>{shift_types.map((one) => <li>{t("type-summary", { name: visibleName(one.name), length: lengthText(one.length_min), starts: [...new Set([one.earliest, one.latest])].join("–") })}</li>)}</ul>
      </Card>
      <Card title={t("rules")} actions={change("shift-types")}><ul>{kept.map((text) => text && <li>{text}</li>)}</ul></Card>
      <Card title={t("people")} actions={change("people")}><p>{isLocal && people.length === 0 ? t("no-people-local") : t("people-count", { count })}</p></Card>
    </div>
  );
}

function Form({ forecasts, weeks, settings }: { forecasts: Forecast[]; weeks: Weeks; settings: Settings }): VNode {
  const { query } = route.value;
  const [chosen, choose] = useState({ forecast: query.get("forecast") ?? undefined, week: query.get("week") ?? undefined });
  const [keepsShifts, keepShifts] = useState(false);
  const job = useJob<{ week: string }>("schedule", ({ week }) => navigate(href("schedule", [week])));
  const covering = forecasts.find((one) => startsOf(one, weeks).includes(chosen.week ?? ""));
  const forecast = forecasts.find(({ id }) => id === chosen.forecast) ?? covering ?? forecasts[0];
  const starts = startsOf(forecast, weeks);
  const existing = (day?: string): Weeks[number] | undefined => weeks.find((one) => one.week === day);
  const usual = [...starts.filter((day) => day === mondayOf(day)), ...starts];
  const week: string | undefined = starts.find((day) => day === chosen.week) ?? usual.find((day) => !existing(day)) ?? usual[0];
  // Read when the week is chosen, so that a colleague's later edits are not replaced unseen.
  const replaced = useLoad(() => existing(week) && api.get<View>(path`schedules/${week}`), [week, job.error]);
  const build = (): Promise<Job> => api.post("schedules", { forecast: forecast.id, week, revision: replaced.data?.revision, keep_shifts: keepsShifts });
  return (
    <form class="stack" onSubmit={submitted(() => job.start(build))}>
      <Card>
        <div class="fields">
          <SelectField id="schedule-forecast" label={t("forecast")} disabled={job.isRunning} value={forecast.id} set={(id) => choose({ ...chosen, forecast: id })}
            options={forecasts.map(({ id, name, created_ms, zone }) => [id, t("forecast-made", { name: visibleName(name), time: dayTime(created_ms, zone) })] as const)} />
          <SelectField id="schedule-week" label={t("week")} disabled={job.isRunning} value={week} set={(day) => choose({ forecast: forecast.id, week: day })}
            options={starts.map((day) => [day, weekLabel(day)] as const)} hint={forecast.zone} />
        </div>
        {!week && <Notice>{t(forecast.days < 7 ? "forecast-short" : "forecast-overlaps")}</Notice>}
        {existing(week) && !keepsShifts && <Notice id="replaces">{t("replaces")} <a href={href("schedule", [week])}>{t("open-week")}</a></Notice>}
        {existing(week) && (
          <Field label={t("keep-shifts")}>
            <input id="keep-shifts" type="checkbox" disabled={job.isRunning} checked={keepsShifts} onChange={(event) => keepShifts(event.currentTarget.checked)} />
          </Field>
        )}
      </Card>
      <Inputs {...settings} />
      <Failure error={replaced.error} />
      <div class="row actions">
        <Button id="build" type="submit" kind="primary" icon={Sparkles} disabled={job.isRunning || !week || (!!existing(week) && !replaced.data)}>{t("build")}</Button>
      </div>
      <JobProgress job={job} label={t("building")} />
    </form>
  );
}

export function NewWeek({ weeks }: { weeks: Weeks }): VNode {
  const { data, error, reload } = useLoad(() => Promise.all([api.get<{ forecasts: Forecast[] }>("forecasts"), readSettings()]), []);
  const forecasting = useJob("forecast", () => reload());
  const [forecasts, settings] = [data?.[0].forecasts, data?.[1].settings];
  return (
    <Page title={t("new-title")} lead={t("new-lead")} actions={weeks.length > 0 && <a class="button" href={href("schedule")}>{t("cancel")}</a>}>
      <Failure error={error} />
      {!data && !error && <Loading />}
      {(forecasting.isRunning || !!forecasting.error) && <JobProgress job={forecasting} label={t("forecasting")} />}
      {forecasts?.length === 0 && !forecasting.isRunning && (
        <Card><Empty icon={ChartSpline} title={t("no-forecast")}>{t("no-forecast-lead")}<a class="button primary" href={href("data")}>{t("to-data")}</a></Empty></Card>
      )}
      {forecasts && settings && forecasts.length > 0 && <Form forecasts={forecasts} weeks={weeks} settings={settings} />}
    </Page>
  );
}
