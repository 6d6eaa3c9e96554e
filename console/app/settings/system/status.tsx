// The state of this node, its log, its cluster and the other shards.

import type { ComponentChildren, VNode } from "preact";
import { ok } from "../../api/client";
import { staff } from "../../api/session";
import { count } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { visible } from "../../lib/text";
import { Badge, Notice, Problem } from "../../ui/feedback";
import { Card, type Column, Page, Table } from "../../ui/layout";
import { Pending } from "../team/list";
import { t } from "./messages";
import "./system.css";

// The API document leaves these parts of the status untyped.
interface Member {
  node: string;
  name?: string | null;
  role: string;
  ready: boolean;
  applied?: number;
  release?: string;
  silent_ms: number | null;
}

interface CellStatus {
  cell: { committed: number; applied: number; acknowledged_on_disks: number; broken?: unknown; log_failure?: unknown; scrubbed?: { damaged?: unknown[] } };
  cluster?: { leader?: unknown; failure?: unknown; unfit?: unknown; nodes: Member[] };
}

interface ShardStatus {
  id: number;
  region: string | null;
  state: "ready" | "not_ready" | "silent";
  tenants: number;
  missing_tenants?: number[] | null;
  nodes: { name: string; ready: boolean }[];
}

interface EdgeStatus {
  name: string;
  region: string | null;
  connected: boolean;
}

/** Only in a cluster with shards or edges. */
export interface ShardsStatus {
  shard?: number;
  shards?: ShardStatus[];
  edges?: EdgeStatus[];
}

const REFRESH_MS = 5000;

const Fact = ({ label, id, children }: { label: string; id?: string; children: ComponentChildren }): VNode => <div><dt>{label}</dt><dd id={id}>{children}</dd></div>;
const readiness = (ready: boolean): VNode => <Badge tone={ready ? "good" : "bad"}>{t(ready ? "ready" : "not-ready")}</Badge>;

function Cell({ status: { cell, cluster }, title }: { status: CellStatus; title: string }): VNode {
  const faults = [cell.broken, cell.log_failure, cluster?.failure, cluster?.unfit, ...(cell.scrubbed?.damaged ?? [])].filter(Boolean);
  const columns: Column<Member>[] = [
    { label: t("node"), cell: ({ node, name }) => <code>{name ?? node}</code> },
    { label: t("role"), cell: ({ role }) => (t.has(`member-${role}`) ? t(`member-${role}`) : role) },
    { label: t("state"), cell: ({ ready }) => readiness(ready) },
    { label: t("applied"), cell: ({ applied }) => applied },
    { label: t("version"), cell: ({ release }) => release },
    { label: t("last-heard"), cell: ({ silent_ms: ms }) => ms !== null && t("ms-ago", { ms }) },
  ];
  return (
    <Card title={title}>
      <dl class="system-facts">
        <Fact label={t("committed")}>{count(Number(cell.committed))}</Fact>
        <Fact label={t("applied")}>{count(Number(cell.applied))}</Fact>
        <Fact label={t("disks")}>{cell.acknowledged_on_disks}</Fact>
        <Fact label={t("faults")}>{faults.length || t("no-faults")}</Fact>
      </dl>
      {faults.map((fault) => <Notice tone="bad"><span lang="en">{visible(typeof fault === "string" ? fault : JSON.stringify(fault))}</span></Notice>)}
      {cluster && !cluster.leader && <Notice tone="bad">{t("no-leader")}</Notice>}
      {cluster ? <Table caption={t("nodes")} columns={columns} rows={cluster.nodes} /> : <p class="hint" id="alone">{t("alone")}</p>}
    </Card>
  );
}

function Shards({ status: { shards, edges = [] } }: { status: ShardsStatus }): VNode | null {
  if (!shards) return null;
  const region = { label: t("region"), cell: (one: { region: string | null }) => one.region };
  const shardColumns: Column<ShardStatus>[] = [
    { label: t("shard"), cell: ({ id }) => id },
    region,
    { label: t("state"), cell: ({ state }) => (state === "silent" ? <Badge tone="bad">{t("no-answer")}</Badge> : readiness(state === "ready")) },
    { label: t("tab-tenants"), cell: ({ tenants }) => count(tenants) },
    { label: t("nodes"), cell: ({ nodes }) => <div class="row">{nodes.map(({ name, ready }) => <Badge key={name} tone={ready ? "good" : "bad"}>{name}{t("comma")}{t(ready ? "ready" : "not-ready")}</Badge>)}</div> },
  ];
  const edgeColumns: Column<EdgeStatus>[] = [
    { label: t("name"), cell: ({ name }) => name },
    region,
    { label: t("state"), cell: ({ connected }) => <Badge tone={connected ? "good" : "bad"}>{t(connected ? "edge-connected" : "no-answer")}</Badge> },
  ];
  return (
    <>
      {shards.map(({ id, missing_tenants: ids }) => !!ids?.length && <Notice key={id} tone="bad">{t("missing-tenants", { shard: id, tenants: ids.join(t("comma")) })}</Notice>)}
      <Card title={t("shards")}><Table caption={t("shards")} columns={shardColumns} rows={shards} /></Card>
      {edges.length > 0 && <Card title={t("edges")}><Table caption={t("edges")} columns={edgeColumns} rows={edges} /></Card>}
    </>
  );
}

export function Status(): VNode {
  const { data, error } = useLoad(() => ok(staff.GET("/v1/status")), [], REFRESH_MS);
  if (!data) return <Pending title={t("tab-status")} error={error} />;
  const minutes = Math.floor(data.uptime_s / 60);
  const whole = data as unknown as CellStatus & ShardsStatus & { cells?: CellStatus[] };
  return (
    <Page title={t("tab-status")}>
      <Problem error={error} />
      <Card title={t("this-node")}>
        <dl class="system-facts">
          <Fact label={t("name")}>{data.node}</Fact>
          <Fact label={t("state")} id="node-state">{data.draining ? <Badge tone="warn">{t("draining")}</Badge> : readiness(data.ready)}</Fact>
          {whole.shard && <Fact label={t("shard")}>{whole.shard}</Fact>}
          <Fact label={t("version")}>{data.version}</Fact>
          <Fact label={t("uptime")}>{t("hours-minutes", { hours: Math.floor(minutes / 60), minutes: minutes % 60 })}</Fact>
        </dl>
      </Card>
      <Shards status={whole} />
      {(whole.cells ?? [whole]).map((status, at) => <Cell status={status} title={whole.cells ? t("cell", { number: at + 1 }) : t("cluster")} />)}
    </Page>
  );
}
