// The wallboard's panels: headline figures, queues, the trend of waiting contacts, and agents.

import type { ComponentChildren, VNode } from "preact";
import { date, dateTime, hourMinute } from "../lib/dates";
import { count, duration, type Metric, UNKNOWN } from "../lib/format";
import { visibleName } from "../lib/text";
import { Chart } from "../ui/chart";
import { AGENT_STATES, labelOf } from "../ui/names";
import { type Grade, gradeOf, isLate, longestWait, overallLevel, type QueueRow, shareOf, totalWaiting } from "../ui/service-level";
import { StateBar, StateDot } from "../ui/states";
import { valuesOf } from "../ui/trend";
import { t } from "./messages";
import { trend } from "./stream";
import { showsToday, type WallView } from "./view";

const QUEUES_SHOWN = 8;
const LIST_ROWS = 6;

const whole = (value: Metric): string => (typeof value === "number" ? String(value) : UNKNOWN);
const wholePercent = (share: Metric): string => (typeof share === "number" ? `${Math.round(share * 100)}%` : UNKNOWN);
const inSeconds = (ms: number): number => (ms < 1000 ? ms / 1000 : Math.round(ms / 1000));

function Headline({ name, label, value, grade, children }: { name: string; label: string; value: string; grade?: Grade; children?: ComponentChildren }): VNode {
  return <div class="wall-card"><span class="wall-soft">{label}</span><b data-figure={name} data-grade={grade}>{value}</b>{children}</div>;
}

const hasAi = ({ queues }: WallView): boolean => queues.some((queue) => queue.people);

export function Headlines({ view }: { view: WallView }): VNode {
  const { queues, totals } = view;
  const isToday = showsToday(view);
  const sum = (value: (queue: QueueRow) => number | undefined): number => queues.reduce((total, queue) => total + (value(queue) ?? 0), 0);
  const level = overallLevel(queues);
  const levelLabel = level.within_ms ? t("level", { seconds: inSeconds(level.within_ms) }) : t("metric-service_level");
  return (
    <section class="wall-headlines">
      <Headline name="waiting" label={t("waiting")} value={whole(totalWaiting(queues))} />
      <Headline name="oldest" label={t("longest-wait")} value={duration(longestWait(queues))} grade={queues.some(isLate) ? "warn" : "plain"} />
      <Headline name="level" label={hasAi(view) ? t("metric-human_service_level") : levelLabel} value={wholePercent(shareOf(level))} grade={gradeOf(level)}>
        <small class="wall-soft">{level.served_within} / {level.offered}{hasAi(view) && ` · ${t("by-ai", { count: sum((queue) => queue.people?.ai_accepted) })}`}</small>
      </Headline>
      <Headline name="in-service" label={t("in-service")} value={whole(totals?.in_service)} />
      <Headline name="served" label={t(isToday ? "answered-today" : "completed")} value={whole(isToday ? sum((queue) => queue.today?.answered) : totals?.served)} />
      <Headline name="abandoned" label={t(isToday ? "abandoned-today" : "metric-abandoned")}
        value={whole(isToday ? sum((queue) => queue.today?.abandoned) : totals?.abandoned)} />
    </section>
  );
}

function QueueLine({ queue, isToday, showsTenant }: { queue: QueueRow & { tenant_name?: string }; isToday: boolean; showsTenant: boolean }): VNode {
  const level = queue.service_level;
  return (
    <tr data-queue={queue.name}>
      <td class="ellipsis"><bdi>{labelOf(queue, queue.name)}</bdi>{showsTenant && <small class="wall-soft"> · <bdi>{queue.tenant_name ? visibleName(queue.tenant_name) : `#${queue.tenant}`}</bdi></small>}</td>
      <td>{queue.waiting}</td>
      <td data-grade={isLate(queue) ? "warn" : undefined}>{duration(queue.longest_wait_ms)}</td>
      <td data-grade={gradeOf(level)}>
        {wholePercent(shareOf(level))}
        {!!level?.offered && <small class="wall-soft"> · {level.served_within}/{level.offered}</small>}
        {!!queue.people?.ai_accepted && <small class="wall-soft"> · {t("by-ai", { count: queue.people.ai_accepted })}</small>}
      </td>
      <td class="wall-soft">{level ? `${level.target_percent}/${inSeconds(level.within_ms)}` : UNKNOWN}</td>
      <td>{whole(isToday ? queue.today?.answered : queue.served)}</td>
      <td>{whole(isToday ? queue.today?.abandoned : queue.abandoned)}</td>
    </tr>
  );
}

export function Queues({ view }: { view: WallView }): VNode {
  // Rows keep their places, unless the longest queues must be picked from too many.
  const longest = view.queues.toSorted((a, b) => b.waiting - a.waiting);
  const rest = longest.slice(QUEUES_SHOWN);
  const refused = Object.entries(view.refused ?? {}).filter(([, times]) => times > 0);
  const isToday = showsToday(view);
  const showsTenant = new Set(view.queues.map(({ tenant }) => tenant)).size > 1;
  const counts = isToday ? ["answered-today", "abandoned-today"] : ["completed", "metric-abandoned"];
  const headings = ["queue", "waiting", "longest-wait", hasAi(view) ? "metric-human_service_level" : "metric-service_level", "target", ...counts];
  return (
    <section class="wall-card wall-queues" tabindex={0} aria-label={t("queues")}>
      <table>
        <thead><tr>{headings.map((id) => <th scope="col">{t(id)}</th>)}</tr></thead>
        <tbody>{view.queues.filter((queue) => !rest.includes(queue)).map((queue) => <QueueLine key={`${queue.tenant} ${queue.name}`} queue={queue} isToday={isToday} showsTenant={showsTenant} />)}</tbody>
      </table>
      {rest.length > 0 && <p class="wall-soft" id="more">{t("more-queues", { count: rest.length, waiting: totalWaiting(rest) })}</p>}
      {refused.length > 0 && (
        <p class="wall-refused" data-grade="warn">{refused.map(([why, times]) => <span key={why}>{t(`refused-${why}`)} <b data-figure={why}>{times}</b></span>)}</p>
      )}
      {!!view.counted_since && <p class="wall-soft">{t(isToday ? "counted-today" : "counted", { since: dateTime(view.counted_since), minutes: 60 })}</p>}
    </section>
  );
}

export function Waiting({ view: { rates } }: { view: WallView }): VNode {
  const [x, values] = trend.value ? [trend.value.times, valuesOf(trend.value, "waiting")] : [[], []];
  const title = t("last-minutes", { minutes: Math.max(1, x.length - 1) });
  return (
    <section class="wall-card wall-trend">
      <h2>{title}{rates && <span class="wall-soft">{t("rates", { came: rates.in_per_min, left: rates.out_per_min })}</span>}</h2>
      <Chart label={title} x={x} heading={hourMinute} unit="count" text={count} series={[{ label: t("waiting"), values, color: "--series-1", kind: "area" }]} />
    </section>
  );
}

function List({ title, rows }: { title: string; rows: [string, ComponentChildren][] }): VNode | null {
  if (rows.length === 0) return null;
  return (
    <>
      <h2>{title}</h2>
      <dl class="wraps">{rows.slice(0, LIST_ROWS).map(([name, value]) => <div><dt class="ellipsis"><bdi>{name}</bdi></dt><dd>{value}</dd></div>)}</dl>
    </>
  );
}

export function Agents({ view: { agents, evenness, classes = [], findings = [], wrap_ups = [], counted_since } }: { view: WallView }): VNode {
  const named = (name: string | null): string => (name ? visibleName(name) : t("other"));
  const severe = (severity: string): Grade => (["critical", "major"].includes(severity) ? "bad" : "plain");
  const waits = classes.length > 1 ? classes.toSorted((a, b) => b.n - a.n) : [];
  return (
    <section class="wall-card wall-agents">
      <h2>{t("agents")}</h2>
      <StateBar counts={agents} />
      <dl>{AGENT_STATES.map((state) => <div><dt class="ellipsis"><StateDot state={state} />{t(`state-${state}`)}</dt><dd data-agents={state}>{whole(agents[state])}</dd></div>)}</dl>
      {typeof evenness?.jain === "number" && (
        <p class="wall-soft">
          {t("evenness", { jain: evenness.jain.toFixed(2) })}
          {(evenness.idle_gap_ms ?? 0) >= 1000 && ` · ${t("idle-gap", { gap: duration(evenness.idle_gap_ms) })}`}
        </p>
      )}
      <List title={t("class-waits")} rows={waits.map((one) => [named(one.name), `${duration(one.p50_ms)} · ${duration(one.p95_ms)}`])} />
      <List title={t("findings")}
        rows={findings.map((one) => [named(one.rule), <><b data-finding={one.rule} data-grade={severe(one.severity)}>{one.count}</b> · {hourMinute(one.last_ms)}</>])} />
      <List title={counted_since ? t("wrap-ups-since", { since: date(counted_since) }) : t("wrap-ups")}
        rows={wrap_ups.map((one) => [one.code ? labelOf(one, one.code) : t("other"), <span data-code={one.code}>{one.count}</span>])} />
    </section>
  );
}
