// Live's figures: the headlines with their trends, the queues, the last hour and the channels.

import type { VNode } from "preact";
import { may } from "../api/session";
import { count, duration, percent, UNKNOWN } from "../lib/format";
import { type Loaded, useLoad } from "../lib/hooks";
import { hrefOf } from "../lib/route";
import { readRecent } from "../reports/requests";
import type { Timeline } from "../reports/timeline";
import { channelIcon } from "../ui/channel";
import { Chart, Sparkline, type Values } from "../ui/chart";
import { Badge, Loading, problemText } from "../ui/feedback";
import { Card, type Column, Table, Tile, Tiles } from "../ui/layout";
import { channelName, type LiveQueue, type LiveView, queueName, term } from "../ui/names";
import { type Grade, gradeOf, isLate, longestWait, overallLevel, shareOf, totalWaiting } from "../ui/service-level";
import { countIdlePeople, hasAiAgent } from "./idle";
import { t } from "./messages";

export const TREND_POLL_MS = 20_000;
const IDLE_POLL_MS = 2_000;

const WRITE = { "waiting": count, "longest-wait": duration, "level-hour": percent, "in-service": count, "pending": count, "agents-ready": count };
type Headline = keyof typeof WRITE;

export function Headlines({ view, hour }: { view: LiveView; hour?: Timeline }): VNode {
  const samples = useLoad(readRecent, [], TREND_POLL_MS).data?.samples ?? [];
  const level = overallLevel(view.queues);
  const hasAi = view.queues.some((queue) => queue.people);
  const isAiListed = hasAiAgent(view);
  const idlePeople = useLoad(() => (isAiListed ? countIdlePeople() : undefined), [isAiListed], IDLE_POLL_MS).data;
  const values = {
    "waiting": totalWaiting(view.queues),
    "longest-wait": longestWait(view.queues),
    "level-hour": shareOf(level),
    "in-service": view.channels.reduce((sum, channel) => sum + channel.in_service, 0),
    "pending": view.channels.reduce((sum, channel) => sum + channel.pending, 0),
    "agents-ready": (isAiListed ? idlePeople : view.states.ready) ?? null,
  };
  const trends: Partial<Record<Headline, Values>> = {
    "waiting": [...samples.map((one) => one.waiting), values.waiting],
    "longest-wait": [...samples.map((one) => one.longest_wait_ms ?? 0), values["longest-wait"] ?? 0],
    "level-hour": (hasAi ? hour?.shares("human_answered_within", "human_offered") : hour?.shares("answered_within", "offered")) ?? [],
    "in-service": [...samples.map((one) => one.in_service), values["in-service"]],
    // The history counts AI agents too.
    "agents-ready": isAiListed ? undefined : [...samples.map((one) => one.agents_ready), values["agents-ready"]],
  };
  const grades: Partial<Record<Headline, Grade>> = { "longest-wait": view.queues.some(isLate) ? "warn" : "plain", "level-hour": gradeOf(level) };
  return (
    <Tiles>
      {(Object.keys(WRITE) as Headline[]).map((name) => (
        <Tile key={name} name={name} label={t(hasAi && name === "level-hour" ? "level-people-hour" : name)} value={WRITE[name](values[name])} tone={grades[name]}>
          {trends[name] ? <Sparkline values={trends[name]} /> : <span class="live-note">{t(name === "pending" ? "pending-note" : "idle-note")}</span>}
        </Tile>
      ))}
    </Tiles>
  );
}

function Level({ queue: { service_level: level } }: { queue: LiveQueue }): VNode {
  if (!level?.offered) return <>{UNKNOWN}</>;
  const target = t("level-target", { percent: level.target_percent, seconds: level.within_ms / 1000 });
  return (
    <span class="live-level" data-grade={gradeOf(level)} title={target}>
      <span class="chart-meter" aria-hidden>
        <i style={{ width: percent(shareOf(level)) }} />
        <b style={{ left: `${level.target_percent}%` }} />
      </span>
      {percent(shareOf(level))}
      <span class="unseen">{target}</span>
    </span>
  );
}

export function Queues({ view, onShow }: { view: LiveView; onShow(queue: string): void }): VNode {
  const name = (queue: LiveQueue): VNode => (
    <>
      <button type="button" class="live-link" title={t("show-queue")} onClick={() => onShow(queue.name)}><bdi>{queueName(view, queue.name)}</bdi></button>
      {queue.ai_ready > 0 && <> <Badge tone={queue.ai_free ? "accent" : "warn"}>{t(queue.ai_free ? "ai-free" : "ai-full")}</Badge></>}
      {queue.waiting > 0 && queue.ready === 0 && <> <Badge tone="bad">{t("nobody-ready")}</Badge></>}
    </>
  );
  const hasAi = view.queues.some((queue) => queue.people);
  const answered: Column<LiveQueue>[] = hasAi ? [
    { label: t("metric-human_asa_s"), number: true, cell: (queue) => duration(queue.people?.wait_ms) },
    { label: t("metric-ai_accepted"), number: true, cell: (queue) => count(queue.people?.ai_accepted) },
  ] : [{ label: t("answered-hour"), number: true, cell: (queue) => count(queue.service_level?.served) }];
  const columns: Column<LiveQueue>[] = [
    { label: t("queue"), cell: name },
    { label: t("waiting"), number: true, cell: ({ waiting }) => (waiting ? <b>{count(waiting)}</b> : "0") },
    { label: t("longest-wait"), number: true, cell: (queue) => <span data-grade={isLate(queue) ? "warn" : undefined}>{duration(queue.longest_wait_ms)}</span> },
    { label: t("agents-free"), number: true, cell: (queue) => <span class="live-state">{count(queue.free - queue.ai_free)} / {count(queue.ready - queue.ai_ready)}</span> },
    { label: t(hasAi ? "metric-human_service_level" : "metric-service_level"), number: true, cell: (queue) => <Level queue={queue} /> },
    ...answered,
    { label: t("answered-today"), number: true, cell: (queue) => count(queue.today?.answered) },
    { label: t("abandoned-today"), number: true, cell: (queue) => count(queue.today?.abandoned) },
  ];
  const isUrgent = may("simulate") && view.queues.some((queue) => gradeOf(queue.service_level) === "bad");
  return (
    <Card id="queues" title={t("queues")} lead={t(hasAi ? "queues-lead-ai" : "queues-lead")} actions={isUrgent && <a href={hrefOf(["peak"])}>{t("to-peak")}</a>}>
      <Table caption={t("queues")} columns={columns} rows={view.queues} attributes={(queue) => ({ "key": queue.name, "data-queue": queue.name })} />
    </Card>
  );
}

export function LastHour({ data, error }: Loaded<Timeline>): VNode {
  return (
    <Card title={t("last-hour")} lead={t("last-hour-lead")}>
      {!!error && <p class="hint">{problemText(error)}</p>}
      {!data && !error && <Loading />}
      {data && (
        <Chart label={t("last-hour")} x={data.times} unit="count" text={count} series={[
          { label: t("metric-contacts"), values: data.sums("contacts"), color: "--series-1", kind: "bars" },
          { label: t("metric-answered"), values: data.sums("answered"), color: "--series-4" },
          { label: t("metric-abandoned"), values: data.sums("abandoned"), color: "--series-5" },
        ]} />
      )}
    </Card>
  );
}

export function Channels({ view }: { view: LiveView }): VNode {
  type Channel = LiveView["channels"][number];
  function name({ account, kind }: Channel): VNode {
    const Icon = channelIcon(kind);
    return <span class="live-who"><Icon size={16} aria-hidden /><span><bdi>{channelName(view, account)}</bdi><small class="hint">{term("kind", kind)}</small></span></span>;
  }
  const columns: Column<Channel>[] = [
    { label: t("channel"), cell: name },
    { label: t("waiting"), number: true, cell: (channel) => count(channel.waiting) },
    { label: t("in-service"), number: true, cell: (channel) => count(channel.in_service) },
    { label: t("pending"), number: true, cell: (channel) => count(channel.pending) },
    { label: t("other-open"), number: true, cell: (channel) => count(channel.other) },
  ];
  return <Card title={t("channels")}><Table id="channels" caption={t("channels")} columns={columns} rows={view.channels} /></Card>;
}
