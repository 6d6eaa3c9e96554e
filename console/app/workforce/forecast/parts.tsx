// What the pages of forecasts share: choosing a version and a queue, lists of notes, and small formats.

import { ChartLine } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { type Metric, UNKNOWN } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { navigate } from "../../lib/route";
import { visible, visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Empty, Loading } from "../../ui/feedback";
import { Page } from "../../ui/layout";
import { api, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { addDays, dayLabel, dayOf, dayTime } from "../time";
import { t } from "./messages";

export type Version = Schemas["WorkforceForecastSummary"];
/** The result of a job that stored something. */
export type Made = { id: string };

export const lastDay = ({ first, days }: Version): string => addDays(first, days - 1);
export const dayRange = (first: string, last: string): string => (first === last ? dayLabel(first) : `${dayLabel(first)} – ${dayLabel(last)}`);
export const decimal = (value: Metric, digits = 1): string => (typeof value === "number" ? value.toLocaleString("en", { maximumFractionDigits: digits }) : UNKNOWN);
export const signedPercent = (share: Metric): string =>
  typeof share === "number" ? share.toLocaleString("en", { style: "percent", maximumFractionDigits: 1, signDisplay: "exceptZero" }) : UNKNOWN;

export const Name = ({ text }: { text: string }): VNode => <bdi>{visibleName(text)}</bdi>;
export const Lines = ({ lines, id }: { lines: string[]; id?: string }): VNode => <ul class="forecast-lines" id={id}>{lines.map((line) => <li>{visible(line)}</li>)}</ul>;

/** Nothing for a single queue. The empty name stands for all. */
export function QueuePicker({ queues, value, set }: { queues: string[]; value: string; set(queue: string): void }): VNode | null {
  if (queues.length < 2) return null;
  return (
    <select id="forecast-queue" class="forecast-pick" aria-label={t("queue")} value={value} onChange={(event) => set(event.currentTarget.value)}>
      <option value="">{t("all-queues")}</option>
      {queues.map((queue) => <option key={queue} value={queue}>{visibleName(queue)}</option>)}
    </select>
  );
}

export interface Zoom {
  picker: VNode;
  /** The values of the chosen day. */
  cut<Value>(values: Value[]): Value[];
}

/** Lets the reader choose one day of a chart's intervals. */
export function useZoom(startsMs: number[], zone: string): Zoom {
  const [day, setDay] = useState("");
  const days = useMemo(() => startsMs.map((ms) => dayOf(ms, zone)), [startsMs, zone]);
  const picker = (
    <select id="forecast-day" aria-label={t("day")} value={day} onChange={(event) => setDay(event.currentTarget.value)}>
      <option value="">{t("all-days")}</option>
      {[...new Set(days)].map((one) => <option key={one} value={one}>{dayLabel(one)}</option>)}
    </select>
  );
  return { picker, cut: (values) => (day ? values.filter((_, at) => days[at] === day) : values) };
}

export interface Chosen {
  version: Version;
  /** Chooses another version. */
  picker: VNode;
  /** Loads the versions again. */
  reload(): Promise<void>;
}

interface VersionProps {
  page: "forecast" | "staffing" | "accuracy";
  /** By default the newest. */
  id?: string;
  /** The part of the page that needs no forecast, shown while there is none. */
  rest?: ComponentChildren;
  children(chosen: Chosen): ComponentChildren;
}

/** Shows a page about one forecast version, or says how to make the first. */
export function WithVersion({ page, id, rest, children }: VersionProps): VNode {
  const { data, error, reload } = useLoad(() => api.get<Schemas["WorkforceForecastList"]>("forecasts"), [id]);
  const version = data?.forecasts.find((one) => !id || one.id === id);
  if (!data || !version) {
    const hasOthers = !!data?.forecasts.length;
    return (
      <Page title={t(page)} lead={t(`${page}-lead`)}>
        <Failure error={error} />
        {!data && !error && <Loading />}
        {data && (
          <Empty icon={ChartLine} title={t(hasOthers ? "version-gone" : "no-forecast")}>
            <Button kind="primary" onClick={() => navigate(href(hasOthers ? page : "data"))}>{t(hasOthers ? "show-newest" : "start-with-data")}</Button>
          </Empty>
        )}
        {data && rest}
      </Page>
    );
  }
  const picker = (
    <select id="forecast-version" class="forecast-pick" aria-label={t("version")} value={version.id} onChange={(event) => navigate(href(page, [event.currentTarget.value]))}>
      {data.forecasts.map((one) => (
        <option key={one.id} value={one.id} title={dayTime(one.created_ms, one.zone)}>{t("version-option", { id: one.id, name: visibleName(one.name), n: one.overrides })}</option>
      ))}
    </select>
  );
  return <>{children({ version, picker, reload })}</>;
}
