// Agents' levels: proposing them from the history, approving them, and undoing that.

import type { VNode } from "preact";
import { ok } from "../../api/client";
import { inTenant, staff } from "../../api/session";
import { count, percent, seconds, zone } from "../../lib/format";
import { useAction, useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { changePolicy, type Policy, readPolicy, same } from "../../settings/routing/policy";
import { Button } from "../../ui/button";
import { Failure } from "../../ui/failure";
import { Notice } from "../../ui/feedback";
import { Card, type Column, Page, Table, Tile, Tiles } from "../../ui/layout";
import { queueName, useCatalog } from "../../ui/names";
import { api, type Schemas } from "../api";
import { type Job, JobProgress, useJob } from "../job";
import { t } from "./messages";

type Proposal = Schemas["WorkforceLevels"];
type Levels = { queue?: Record<string, Record<string, number>> } | null;

const levelsOf = (policy: unknown): Levels => (policy as { agent_levels?: Levels }).agent_levels ?? null;
const signed = (value: number, digits = 0): string => `${value > 0 ? "+" : ""}${value.toFixed(digits)}`;
const points = (share: number): string => signed(share * 100, 1);
const pair = ([before, after]: number[], show: (value: number) => string): string => `${show(before)} → ${show(after)}`;
const setLevels = (value: unknown): Promise<void> => changePolicy(() => [{ path: "/agent_levels", value }]);

/** The levels of the newest policy version that had other ones. */
async function previousLevels(present: Policy): Promise<Levels> {
  const { versions } = await ok(staff.GET("/v1/tenants/{tenant}/policy/versions", { params: { path: inTenant() } }));
  for (const { hash } of versions.filter(({ active }) => !active)) {
    const text = await ok(staff.GET("/v1/tenants/{tenant}/policy/versions/{hash}", { params: { path: inTenant({ hash }) }, parseAs: "text" }));
    const { document } = await ok(staff.POST("/v1/tenants/{tenant}/policy/edit", { params: { path: inTenant() }, body: { text } }));
    if (!same(levelsOf(document), levelsOf(present))) return levelsOf(document);
  }
  return null;
}

function Evaluation({ found, withinS }: { found: NonNullable<Proposal["evaluation"]>; withinS: number }): VNode {
  const catalog = useCatalog();
  const columns: Column<(typeof found.queues)[number]>[] = [
    { label: t("levels-queue"), cell: (row) => (row.queue ? queueName(catalog, row.queue) : t("levels-all")) },
    { label: t("levels-service", { seconds: withinS }), number: true, cell: (row) => pair(row.service_level, percent) },
    { label: t("levels-abandonment"), number: true, cell: (row) => pair(row.abandonment, percent) },
    { label: t("levels-wait"), number: true, cell: (row) => pair(row.mean_wait_s, seconds) },
  ];
  return (
    <>
      <Tiles id="levels-totals">
        <Tile name="gain" label={t("levels-gain")} value={points(found.gain)}>{t("levels-interval", { low: points(found.gain_low), high: points(found.gain_high) })}</Tile>
        <Tile name="spread" label={t("levels-spread")} value={pair(found.spread, percent)}>{t("levels-spread-limit", { points: Math.round(found.widening_max * 100) })}</Tile>
        <Tile name="new" label={t("levels-new")} value={percent(found.new_agent_share)} />
      </Tiles>
      <Table id="levels-queues" caption={t("levels-queues")} rows={found.queues} columns={columns} />
    </>
  );
}

function Estimates({ agents, ai }: Proposal): VNode {
  const catalog = useCatalog();
  const queue: Column<{ queue: string }> = { label: t("levels-queue"), cell: (row) => queueName(catalog, row.queue) };
  const measured: Column<Omit<Proposal["agents"][number], "name" | "level">>[] = [
    { label: t("contacts"), number: true, cell: (row) => count(row.contacts) },
    { label: t("levels-handle"), number: true, cell: (row) => seconds(row.handle_s) },
    { label: t("levels-resolved"), number: true, cell: (row) => percent(row.resolution) },
  ];
  const people: Column<Proposal["agents"][number]>[] = [queue, { label: t("levels-agent"), cell: (row) => visibleName(row.name) }, ...measured, { label: t("levels-level"), number: true, cell: (row) => signed(row.level) }];
  const machines: Column<Proposal["ai"][number]>[] = [
    queue,
    { label: t("levels-seat"), cell: (row) => row.seat },
    ...measured,
    { label: t("levels-handed-over"), number: true, cell: (row) => percent(row.handed_over) },
    { label: t("levels-ai-first"), cell: (row) => t(row.goes_first ? "levels-yes" : "levels-no") },
  ];
  return (
    <>
      <Card title={t("levels-people")} lead={t("levels-people-lead")}><Table id="levels-agents" caption={t("levels-people")} rows={agents} columns={people} /></Card>
      {ai.length > 0 && <Card title={t("levels-ai")} lead={t("levels-ai-lead")}><Table id="levels-ai" caption={t("levels-ai")} rows={ai} columns={machines} /></Card>}
    </>
  );
}

export function LevelsPage(): VNode {
  const { data: policy, error: unread, reload } = useLoad(readPolicy, []);
  const { busy, error, run } = useAction();
  const job = useJob<Proposal>("levels");
  const found = job.result;
  const active = policy && levelsOf(policy.document);
  const propose = async (): Promise<Job> => api.post<Job>("levels", { zone: (await api.get<Schemas["WorkforceAbout"]>("about")).zone ?? zone });
  const change = (levels: () => Promise<unknown>) => () => run(async () => setLevels(await levels()).then(reload));
  const inForce = policy && active && (
    <>
      <Button id="undo-levels" disabled={busy} onClick={change(() => previousLevels(policy.document))}>{t("levels-undo")}</Button>
      <Button id="remove-levels" disabled={busy} onClick={change(async () => null)}>{t("levels-remove")}</Button>
    </>
  );
  const approve = found?.agent_levels && !same(found.agent_levels, active) && (
    <Button id="approve-levels" disabled={busy} onClick={change(async () => found.agent_levels)}>{t(found.verdict === "recommended" ? "levels-approve" : "levels-approve-anyway")}</Button>
  );
  return (
    <Page id="levels" title={t("levels")} lead={t("levels-lead")} actions={<Button id="propose-levels" disabled={job.isRunning} onClick={() => job.start(propose)}>{t("levels-propose")}</Button>}>
      <Failure error={unread ?? error} />
      {policy && (
        <Card id="levels-in-force" title={t("levels-in-force")} actions={inForce}>
          <p role="status">{active ? t("levels-active", { n: new Set(Object.values(active.queue ?? {}).flatMap((own) => Object.keys(own))).size }) : t("levels-none")}</p>
        </Card>
      )}
      <JobProgress job={job} label={t("simulating")} />
      {found && (
        <>
          <Card id="levels-proposal" title={t("levels-proposal")} lead={t("levels-days", { learned: found.learned_days, judged: found.evaluated_days })} actions={approve}>
            <Notice tone={found.verdict === "recommended" ? "good" : "warn"}>{t(`levels-verdict-${found.verdict}`)}</Notice>
            {found.evaluation && <Evaluation found={found.evaluation} withinS={found.within_s} />}
          </Card>
          <Estimates {...found} />
        </>
      )}
    </Page>
  );
}
