// How far a campaign is, how many calls it abandons, and why it is not dialling.

import type { VNode } from "preact";
import { dateTime } from "../lib/dates";
import { count, percent } from "../lib/format";
import { visible } from "../lib/text";
import { Badge, Notice } from "../ui/feedback";
import { Card, type Column, Table, Tile, Tiles } from "../ui/layout";
import { type Campaign, isCall } from "./api";
import { t, word } from "./messages";
import { canReopen, Reopen, reopenLabel } from "./reopen";

const TONES = { draft: "plain", running: "good", paused: "warn", stopped: "plain", finished: "accent" } as const;

export const kindOf = (campaign: Campaign): string => (isCall(campaign) ? t(`mode-${campaign.settings.mode}`) : t(`channel-${campaign.settings.channel}`));

export const State = ({ campaign: { state } }: { campaign: Campaign }): VNode => <Badge tone={TONES[state]}>{t(`state-${state}`)}</Badge>;

export function Done({ campaign: { counts: { rows, pending } } }: { campaign: Campaign }): VNode {
  return <><progress aria-label={t("progress")} max={rows || 1} value={rows - pending} /><span class="hint">{t("done-of", { done: rows - pending, rows })}</span></>;
}

function Abandonment({ live }: { live: Campaign["live"] }): VNode {
  const { answered, abandoned } = live;
  const [share, cap] = [answered ? abandoned / answered : undefined, live.abandon_cap_percent / 100];
  const tone = share === undefined ? undefined : share > cap ? "bad" : live.fallback ? "warn" : "good";
  return (
    <Tile name="abandonment" label={t("abandonment")} value={percent(share)} tone={tone}>
      {t("abandoned-of", { abandoned, answered })}<p>{t("cap", { cap: percent(cap) })}</p>
    </Tile>
  );
}

export function Progress({ campaign, changed }: { campaign: Campaign; changed(): Promise<void> }): VNode {
  const { counts, live, problem, settings: { mode = "" } } = campaign;
  const { idle } = live;
  const results = Object.keys({ ...counts.results, ...counts.attempt_results });
  const columns: Column<string>[] = [
    { label: t("result"), cell: (result) => word("result", result) },
    { label: t("finished-rows"), number: true, cell: (result) => count(counts.results[result] ?? 0) },
    { label: t("attempts"), number: true, cell: (result) => count(counts.attempt_results[result] ?? 0) },
  ];
  if (results.some((result) => canReopen(campaign, result))) {
    columns.push({ label: reopenLabel(), number: true, cell: (result) => canReopen(campaign, result) && <Reopen key={result} campaign={campaign} result={result} changed={changed} /> });
  }
  return (
    <>
      {problem && <Notice tone="bad">{visible(problem)}</Notice>}
      {idle && (
        <Notice id="idle" tone={idle.detail ? "warn" : "plain"}>
          {visible(idle.text)} {!!idle.until_ms && t("idle-until", { time: dateTime(idle.until_ms) })}
          {idle.detail && <p lang="en">{visible(idle.detail)}</p>}
        </Notice>
      )}
      {live.fallback && campaign.state === "running" && <Notice id="fallback">{t("fallback")}</Notice>}
      <Tiles>
        <Tile name="pending" label={t("rows-left")} value={count(counts.pending)}><Done campaign={campaign} /></Tile>
        <Tile name="attempts" label={t("attempts")} value={count(counts.attempts)} />
        <Tile name="in-progress" label={t("in-progress")} value={count(live.in_progress)} />
        {isCall(campaign) && ["progressive", "predictive"].includes(mode) && <Abandonment live={live} />}
      </Tiles>
      {results.length > 0 && <Card title={t("results")}><Table id="results" caption={t("results")} columns={columns} rows={results} /></Card>}
    </>
  );
}
