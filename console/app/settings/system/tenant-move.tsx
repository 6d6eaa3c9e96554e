// Begins a tenant's move to another shard, and says what holds it up.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok } from "../../api/client";
import { staff } from "../../api/session";
import { submitted, useAction, useLoad } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { Notice, Problem } from "../../ui/feedback";
import { Dialog } from "../../ui/overlay";
import { type Option, SelectField } from "../form";
import { t } from "./messages";
import type { ShardsStatus } from "./status";
import { type Tenant, tenantName, tenantPath } from "./tenant-form";

const DELAY_POLL_MS = 2000;

export function MoveDelay({ tenant }: { tenant: number }): VNode | null {
  const { data } = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/move", tenantPath(tenant))), [tenant], DELAY_POLL_MS);
  return data?.waits_for ? <div class="hint">{t(`move-waits-${data.waits_for}`)}</div> : null;
}

export function MoveDialog({ entry, begun, close }: { entry: Tenant; begun(): Promise<void>; close(): void }): VNode {
  const status = useLoad(async () => (await ok(staff.GET("/v1/status"))) as unknown as ShardsStatus, []);
  const [chosen, setChosen] = useState<string>();
  const { busy, error, run } = useAction();
  const targets = (status.data?.shards ?? []).filter(({ id, region, state }) => id !== entry.shard && state === "ready" && (!entry.region || region === entry.region));
  const options = targets.map(({ id, region }): Option => [String(id), [id, region].filter(Boolean).join(" · ")]);
  const target = chosen ?? options[0]?.[0];
  const move = (): Promise<void> => ok(staff.POST("/v1/tenants/{tenant}/move", { ...tenantPath(entry.tenant), body: { shard: Number(target) } })).then(begun).then(close);
  return (
    <Dialog title={t("action-for", { action: t("move-tenant"), name: tenantName(entry) })} onClose={close}>
      <form class="stack" onSubmit={submitted(() => !!target && !busy && run(move))}>
        <p>{t("move-tenant-text")}</p>
        {target ? <SelectField label={t("shard")} options={options} value={target} set={setChosen} /> : status.data && <Notice>{t("no-other-shard")}</Notice>}
        <Problem error={error ?? status.error} />
        <div class="row actions">
          <Button onClick={close}>{t("cancel")}</Button>
          <Button type="submit" kind="primary" data-confirm disabled={busy || !target}>{t("move-tenant")}</Button>
        </div>
      </form>
    </Dialog>
  );
}
