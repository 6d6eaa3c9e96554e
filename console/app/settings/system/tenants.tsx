// The tenants of this server: suspend, export, move and delete. A tenant's own administrator can only export it.

import { ArrowLeftRight, Building2, Download, Pause, Play, Trash2, X } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ok } from "../../api/client";
import { may, now, staff, staffGrant, tenant as onScreen } from "../../api/session";
import { dateTime, isoDay } from "../../lib/dates";
import { download } from "../../lib/download";
import { submitted, useAction, useLoad } from "../../lib/hooks";
import { Button, IconButton } from "../../ui/button";
import { Badge, Notice, Problem } from "../../ui/feedback";
import { Card, type Column, Page, Table } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { type PageProps, Refusal, TextField } from "../form";
import { actionColumn, AddButton, EditButton, FormPage, ListCard, Named, Pending, placeOf, usePages, useRowActions } from "../team/list";
import { t } from "./messages";
import { readTenants, type Tenant, TenantForm, tenantName, tenantPath } from "./tenant-form";
import { MoveDelay, MoveDialog } from "./tenant-move";

const DELETION_POLL_MS = 2000;
const MOVE_POLL_MS = 2000;
const TAIL_BYTES = 4096;

/** An export is complete only if its last line is `end`. */
export function isComplete(tail: string): boolean {
  try {
    return (JSON.parse(tail.trimEnd().split("\n").at(-1) ?? "") as { type?: string }).type === "end";
  } catch {
    return false;
  }
}

async function exportTenant(tenant: number): Promise<void> {
  const blob = await ok(staff.GET("/v1/tenants/{tenant}/export", { ...tenantPath(tenant), parseAs: "blob" }));
  if (!isComplete(await blob.slice(-TAIL_BYTES).text())) throw new Refusal(() => t("export-incomplete"));
  download(blob, `tenant-${tenant}-${isoDay(now())}.jsonl`);
}

function DeleteDialog({ entry, begun, close }: { entry: Tenant; begun(): Promise<void>; close(): void }): VNode {
  const [typed, setTyped] = useState<string>();
  const { busy, error, run } = useAction();
  const name = tenantName(entry);
  const word = entry.name ? name : String(entry.tenant);
  const isConfirmed = typed?.trim() === word.trim();
  const remove = (): Promise<void> => ok(staff.DELETE("/v1/tenants/{tenant}", tenantPath(entry.tenant))).then(begun).then(close);
  return (
    <Dialog title={t("ask-delete-tenant", { name })} onClose={close}>
      <form class="stack" onSubmit={submitted(() => isConfirmed && !busy && run(remove))}>
        <p>{t("delete-tenant-text")}</p>
        <TextField label={t("type-to-confirm", { word })} name="confirmation" value={typed} set={setTyped} />
        <Problem error={error} />
        <div class="row actions">
          <Button onClick={close}>{t("cancel")}</Button>
          <Button type="submit" kind="danger" data-confirm disabled={busy || !isConfirmed}>{t("delete-for-good")}</Button>
        </div>
      </form>
    </Dialog>
  );
}

function Deletion({ entry, finished }: { entry: Tenant; finished(): void }): VNode {
  const [isDone, setDone] = useState(false);
  const { data, error } = useLoad(async () => {
    const progress = await ok(staff.GET("/v1/tenants/{tenant}/deletion", tenantPath(entry.tenant)));
    if (progress.state === "deleted" && !isDone) {
      setDone(true);
      finished();
    }
    return progress;
  }, [], isDone ? undefined : DELETION_POLL_MS);
  if (error) return <Problem error={error} />;
  const name = tenantName(entry);
  const waiting = data?.waiting_for.join(t("comma"));
  return <Notice id="deletion" tone={isDone ? "good" : "warn"}>{t(isDone ? "tenant-deleted" : "tenant-deleting", { name })} {waiting && t("waiting-for", { nodes: waiting })}</Notice>;
}

function stateOf({ state, suspended_since_ms: since }: Tenant): VNode {
  return <><Badge tone={state === "active" ? "good" : "warn"}>{t(`tenant-state-${state}`)}</Badge>{since && <div class="hint">{t("since", { time: dateTime(since) })}</div>}</>;
}

/** Empty unless the cluster has shards. */
function shardOf({ shard, moving_to: to, region }: Tenant): string {
  return [to ? `${shard} → ${to}` : shard, region].filter(Boolean).join(" · ");
}

function AllTenants({ parts }: PageProps): VNode {
  const { data, error, reload } = useLoad(readTenants, []);
  const [doomed, setDoomed] = useState<Tenant>();
  const [moving, setMoving] = useState<Tenant>();
  useEffect(() => {
    const timer = data?.some(({ moving_to: to }) => to) ? setTimeout(reload, MOVE_POLL_MS) : undefined;
    return () => clearTimeout(timer);
  }, [data, reload]);
  const [deleted, setDeleted] = useState<Tenant[]>([]);
  const actions = useRowActions(error);
  const pages = usePages("tenants", data ?? [], (one) => `${one.tenant} ${tenantName(one)}`);
  const [place, title] = [placeOf(["tenants"], parts), t("tab-tenants")];
  if (!data) return <Pending title={title} error={error} />;
  if (place.open !== undefined) {
    const entry = data.find(({ tenant }) => String(tenant) === place.open);
    return place.open && !entry ? <FormPage title={title} back={title} place={place} /> : <TenantForm key={place.open} entry={entry} all={data} place={place} saved={reload} />;
  }

  function buttons(entry: Tenant): VNode | false {
    const { tenant, state } = entry;
    const named = (action: string) => ({ small: true, title: t(action), label: t("action-for", { action: t(action), name: tenantName(entry) }) });
    const request = { ...tenantPath(tenant), body: {} };
    const suspend = (): Promise<void> => ok(staff.POST("/v1/tenants/{tenant}/suspend", request)).then(reload);
    const resume = (): Promise<void> => ok(staff.POST("/v1/tenants/{tenant}/resume", request)).then(reload);
    const ask = (): void => actions.ask({ title: named("suspend").label, text: t("suspend-text"), action: t("suspend"), act: suspend });
    const remove = may("erase_customers") && <IconButton {...named("delete")} icon={Trash2} data-remove={tenant} onClick={() => setDoomed(entry)} />;
    const cancelMove = (): Promise<void> => ok(staff.DELETE("/v1/tenants/{tenant}/move", tenantPath(tenant))).then(reload);
    if (state === "unavailable") return remove;
    return state !== "deleting" && (
      <>
        <EditButton id={String(tenant)} name={tenantName(entry)} open={() => place.edit(String(tenant))} />
        <IconButton {...named("export")} icon={Download} data-export={tenant} disabled={actions.busy} onClick={() => actions.run(() => exportTenant(tenant))} />
        {state === "active"
          ? <IconButton {...named("suspend")} icon={Pause} data-suspend={tenant} onClick={ask} />
          : <IconButton {...named("resume")} icon={Play} data-resume={tenant} onClick={() => actions.run(resume)} />}
        {!!entry.shard && !entry.moving_to && may("drain") && <IconButton {...named("move-tenant")} icon={ArrowLeftRight} data-move={tenant} onClick={() => setMoving(entry)} />}
        {!!entry.moving_to && may("drain") && <IconButton {...named("cancel-move")} icon={X} data-cancel-move={tenant} onClick={() => actions.run(cancelMove)} />}
        {remove}
      </>
    );
  }
  const columns: Column<Tenant>[] = [
    { label: t("name"), cell: (one) => <Named name={tenantName(one)} badges={one.tenant === onScreen.value && <Badge tone="accent">{t("current")}</Badge>} /> },
    { label: t("tenant-id"), cell: ({ tenant }) => tenant },
    ...(data.some(shardOf) ? [{ label: t("shard"), cell: (one: Tenant) => <>{shardOf(one)}{!!one.moving_to && may("drain") && <MoveDelay tenant={one.tenant} />}</> }] : []),
    { label: t("status"), cell: stateOf },
    actionColumn(buttons),
  ];
  function begun(entry: Tenant): Promise<void> {
    setDeleted([...deleted, entry]);
    return reload();
  }
  return (
    <Page title={title} lead={t("tenants-lead")} actions={<AddButton label={t("add-tenant")} place={place} />}>
      {deleted.map((entry) => <Deletion key={entry.tenant} entry={entry} finished={reload} />)}
      {actions.view}
      <ListCard count={data.length} icon={Building2} none={t("none")}>
        {pages.search}
        <Table caption={title} columns={columns} rows={pages.rows} attributes={({ tenant }) => ({ key: tenant })} empty={t("no-match")} />
        {pages.pager}
      </ListCard>
      {moving && <MoveDialog entry={moving} begun={reload} close={() => setMoving(undefined)} />}
      {doomed && <DeleteDialog entry={doomed} begun={() => begun(doomed)} close={() => setDoomed(undefined)} />}
    </Page>
  );
}

function OwnExport({ tenant }: { tenant: number }): VNode {
  const actions = useRowActions();
  return (
    <Page title={t("export")}>
      <Card>
        <p>{t("export-text")}</p>
        {actions.view}
        <div><Button kind="primary" icon={Download} data-export={tenant} disabled={actions.busy} onClick={() => actions.run(() => exportTenant(tenant))}>{t("export")}</Button></div>
      </Card>
    </Page>
  );
}

export function Tenants(props: PageProps): VNode {
  const own = staffGrant.value?.me.tenant;
  return own ? <OwnExport tenant={own} /> : <AllTenants {...props} />;
}
