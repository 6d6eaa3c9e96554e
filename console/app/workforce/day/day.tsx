// Today: the morning against its forecast, the re-forecast, and the gaps that follow.

import { CalendarOff } from "lucide-preact";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { count, type Metric, percent, seconds, UNKNOWN } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { language, locale } from "../../lib/language";
import { visible, visibleName } from "../../lib/text";
import { Badge, Empty, Loading, Notice, type Tone } from "../../ui/feedback";
import { Card, Field, Page, Table, Tile, Tiles } from "../../ui/layout";
import { queueName, useCatalog } from "../../ui/names";
import { api, can, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { clock, dayLabel, times } from "../time";
import { AppliedList } from "./applied";
import { Charts } from "./charts";
import { t } from "./messages";
import { Proposals } from "./proposals";
import "./day.css";

type Outlook = Schemas["WorkforceOutlook"];

const REFRESH_MS = 60_000;
/** The history may be this far behind without a notice. */
const LAG_MS = 10 * 60_000;
const NAMES_MAX = 12;

const signed = (share: Metric): string => `${(share ?? 0) > 0 ? "+" : ""}${percent(share)}`;
const toneOf = (level: Metric, target: number): Tone => (typeof level !== "number" ? "plain" : level >= target ? "good" : "bad");
const listed = (names: string[]): string =>
  new Intl.ListFormat(locale(), { style: "narrow" }).format(names.slice(0, NAMES_MAX)) + (names.length > NAMES_MAX ? "…" : "");

function Headline({ today: { total, target } }: { today: Outlook }): VNode {
  const level = total.rest?.service_level;
  return (
    <Tiles id="day-figures">
      <Tile name="offered" label={t("day-offered")} value={count(total.offered)}>
        {typeof total.deviation === "number" && t("day-against", { deviation: signed(total.deviation), forecast: count(total.forecast) })}
      </Tile>
      <Tile name="aht" label={t("day-aht")} value={seconds(total.aht_s)}>
        {typeof total.forecast_aht_s === "number" && t("day-forecast-was", { forecast: seconds(total.forecast_aht_s) })}
      </Tile>
      <Tile name="level" label={t("day-level")} value={percent(total.service_level)} />
      <Tile name="reforecast" label={t("day-to-come")} value={count(total.rest_reforecast)}>{t("day-forecast-was", { forecast: count(total.rest_forecast) })}</Tile>
      <Tile name="simulated" label={t("day-level-ahead")} value={percent(level)} tone={toneOf(level, target)}>{t("day-simulated-target", { target: percent(target) })}</Tile>
    </Tiles>
  );
}

function Gaps({ today: { gaps, zone, below_target } }: { today: Outlook }): VNode {
  const catalog = useCatalog();
  if (!gaps.length && below_target.length) return <Notice>{t("day-below", { queues: listed(below_target.map((name) => queueName(catalog, name))) })}</Notice>;
  if (!gaps.length) return <Notice tone="good" id="day-no-gap">{t("day-no-gap")}</Notice>;
  return (
    <ul class="day-list day-gaps" id="day-gaps">
      {gaps.map((gap) => (
        <li class="row">
          <strong>{times(gap.start_ms, gap.end_ms, zone)}</strong>
          <Badge tone="bad">{gap.short ? t("day-short", { n: gap.short }) : t("day-queue-short", { queue: queueName(catalog, gap.queue) })}</Badge>
          <span class="hint">{t("day-lowest", { level: percent(gap.service_level) })}</span>
        </li>
      ))}
    </ul>
  );
}

function Queues({ today }: { today: Outlook }): VNode {
  const catalog = useCatalog();
  const level = (value: Metric): VNode | string => (typeof value === "number" ? <Badge tone={toneOf(value, today.target)}>{percent(value)}</Badge> : UNKNOWN);
  return (
    <Card title={t("day-queues")}>
      <Table
        id="day-queues"
        caption={t("day-queues")}
        rows={today.queues}
        columns={[
          { label: t("day-queue"), cell: (row) => queueName(catalog, row.queue) },
          { label: t("day-offered"), number: true, cell: (row) => count(row.traffic.offered) },
          { label: t("day-deviation"), number: true, cell: (row) => signed(row.traffic.deviation) },
          { label: t("day-aht"), number: true, cell: (row) => seconds(row.traffic.aht_s) },
          { label: t("day-level"), number: true, cell: (row) => percent(row.traffic.service_level) },
          { label: t("day-to-come"), number: true, cell: (row) => count(row.traffic.rest_reforecast) },
          { label: t("day-level-ahead"), number: true, cell: (row) => level(row.traffic.rest?.service_level) },
        ]}
      />
      {today.unplanned_queues.length > 0 && <p class="hint">{t("day-unplanned", { queues: listed(today.unplanned_queues.map((name) => queueName(catalog, name))) })}</p>}
    </Card>
  );
}

export function DayPage(): VNode {
  const [stated, setStated] = useState<number>();
  const [withoutMissing, setWithoutMissing] = useState(false);
  const assumptions = { percent: stated, without_missing: withoutMissing };
  const loaded = useLoad(() => api.get<Schemas["WorkforceIntraday"]>("day", assumptions), [stated, withoutMissing, language.value], REFRESH_MS);
  // The page stays while it is simulated again.
  const last = useRef(loaded.data);
  const data = (last.current = loaded.data ?? last.current);
  const today = data?.today;
  function state({ currentTarget: input }: { currentTarget: HTMLInputElement }): void {
    if (input.reportValidity()) setStated(input.value ? Number(input.value) : undefined);
  }
  const volume = today && (
    <label class="day-percent" title={t("day-percent-hint")}>
      <span class="hint">{t("day-percent")}</span>
      <input id="day-percent" type="number" min={10} max={1000} placeholder={t("day-automatic")} defaultValue={stated} onChange={state} />
    </label>
  );
  const lead = today ? t("day-lead", { day: dayLabel(today.day), time: clock(data.now_ms, today.zone), zone: today.zone }) : undefined;
  return (
    <Page id="day" title={t("day-title")} lead={lead} actions={volume}>
      <Failure error={loaded.error} />
      {!data && !loaded.error && <Loading />}
      {data && !today && (
        <Empty icon={CalendarOff} title={t("day-empty")}>
          <p class="hint">{t("day-empty-why")}</p>
          {can("planner") && <a class="button primary" href={href("schedule")}>{t("day-open-schedule")}</a>}
        </Empty>
      )}
      {today && (
        <div class={loaded.data ? "stack" : "stack day-stale"} aria-busy={!loaded.data}>
          {(today.known_until_ms ?? 0) < data.now_ms - LAG_MS && (
            <Notice>{today.known_until_ms ? t("day-behind", { time: clock(today.known_until_ms, today.zone) }) : t("day-no-history")}</Notice>
          )}
          {today.outdated && <Notice id="day-outdated">{visible(today.outdated)}</Notice>}
          {today.unsimulated_peak_plans.length > 0 && <Notice>{t("day-unsimulated", { plans: listed(today.unsimulated_peak_plans.map(visibleName)) })}</Notice>}
          <Headline today={today} />
          {today.missing.length > 0 && (
            <Notice id="day-missing">
              <p>{t("day-missing", { n: today.missing.length, names: listed(today.missing.map(visibleName)) })}</p>
              <Field label={t("day-without-missing")}>
                <input id="day-without-missing" type="checkbox" checked={withoutMissing} onChange={(event) => setWithoutMissing(event.currentTarget.checked)} />
              </Field>
            </Notice>
          )}
          <Proposals today={today} assumptions={assumptions} onChange={loaded.reload}><Gaps today={today} /></Proposals>
          <Charts today={today} nowMs={data.now_ms} />
          <Queues today={today} />
        </div>
      )}
      {!!data?.applied.length && <AppliedList applied={data.applied} zone={today?.zone} onChange={loaded.reload} />}
    </Page>
  );
}
