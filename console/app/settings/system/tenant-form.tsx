// Creates a tenant from a template or from another tenant's policy, or renames one.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, ok, type Schemas } from "../../api/client";
import { staff } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Advanced, binder, Editor, NumberField, type Option, Refusal, SelectField, TextField } from "../form";
import { FormPage, type Place } from "../team/list";
import { t } from "./messages";
import type { ShardsStatus } from "./status";

export type Tenant = Schemas["TenantRow"];
type Body = Schemas["PutTenant"];

const TEMPLATES = ["default", "help-desk", "shop", "call-centre"] as const;
const SIZES = ["small", "large", "huge"];
const ID_MAX = 4_294_967_295;
/** How many numbers are tried when the next ones belonged to deleted tenants. */
const ATTEMPTS = 20;

export const tenantName = ({ name, tenant }: Tenant): string => (name ? visibleName(name) : `${t("tenant-unnamed")} ${tenant}`);
export const tenantPath = (tenant: number) => ({ params: { path: { tenant: String(tenant) } } });
export const readTenants = async (): Promise<Tenant[]> => (await ok(staff.GET("/v1/tenants"))).tenants;
const write = (tenant: number, body: Body): Promise<Tenant> => ok(staff.PUT("/v1/tenants/{tenant}", { ...tenantPath(tenant), body }));

const readShards = async () => ((await ok(staff.GET("/v1/status"))) as unknown as ShardsStatus).shards;

/** `begun` keeps the number of a creation that failed half-way, which is finished by repeating it. */
async function create(body: Body, wanted: number | undefined, begun: { tenant?: number }): Promise<void> {
  // Writing an existing tenant would rename it.
  const taken = (await readTenants()).map(({ tenant }) => tenant).filter((tenant) => tenant !== begun.tenant);
  if (wanted && taken.includes(wanted)) throw new Refusal(() => t("number-taken", { number: String(wanted) }));
  const first = wanted ?? begun.tenant ?? Math.max(0, ...taken) + 1;
  for (let tenant = first; ; tenant += 1) {
    try {
      begun.tenant = tenant;
      return void (await write(tenant, body));
    } catch (error) {
      if (error instanceof ApiError && (error.problem.status ?? 500) < 500) begun.tenant = undefined;
      if (wanted || tenant - first === ATTEMPTS || !(error instanceof ApiError && error.slug === "tenant-deleted")) throw error;
    }
  }
}

export function TenantForm({ entry, all, place, saved }: { entry?: Tenant; all: Tenant[]; place: Place; saved(): Promise<void> }): VNode {
  const [draft, setDraft] = useState<{ name?: string; source: string; number?: number; size?: string; region?: string; shard?: string }>({ name: entry?.name ?? undefined, source: "default", size: entry ? undefined : "large" });
  const [begun] = useState({});
  const shards = useLoad(readShards, []).data ?? [];
  const regions = [...new Set(shards.flatMap(({ region }) => region ?? []))];
  const sizes = (from: number): Option[] => SIZES.slice(from).map((one): Option => [one, t(`size-${one}`)]);
  const size = useLoad(async () => entry && (await ok(staff.GET("/v1/tenants/{tenant}", tenantPath(entry.tenant)))).size, []).data;
  const bind = binder(draft, setDraft, "", "");
  const template = TEMPLATES.find((one) => one === draft.source);
  const title = entry ? tenantName(entry) : t("add-tenant");
  async function save(): Promise<void> {
    const name = draft.name?.trim();
    if (entry) await write(entry.tenant, { name, size: draft.size as Body["size"] });
    else await create({ name, size: draft.size as Body["size"], region: draft.region, shard: draft.shard ? Number(draft.shard) : undefined, ...(template ? { template } : { copy_policy_from: Number(draft.source) }) }, draft.number, begun);
    await saved();
  }
  const sources: Option[] = [
    ...TEMPLATES.map((one): Option => [one, t(`template-${one}`)]),
    ...all.map((one): Option => [String(one.tenant), t("copy-of", { name: tenantName(one) })]),
  ];
  return (
    <FormPage title={title} back={t("tab-tenants")} place={place}>
      <Editor title={title} save={save} close={place.close} saveLabel={entry ? undefined : t("create")}>
        <section class="card fields">
          <TextField label={t("name")} required pattern=".*\S.*" bytes={64} {...bind("name")} />
          {!entry && <SelectField label={t("start-from")} hint={t(template ? `template-${template}-hint` : "copy-hint")} options={sources} {...bind("source")} />}
          {!entry && regions.length > 0 && <SelectField label={t("region")} hint={t("region-hint")} options={[["", t("region-any")], ...regions.map((one): Option => [one, one])]} {...bind("region")} />}
          {size && <SelectField label={t("size")} hint={t("size-hint")} options={sizes(SIZES.indexOf(size))} {...bind("size")} value={draft.size ?? size} />}
        </section>
        {!entry && (
          <Advanced>
            <div class="fields">
              <NumberField label={t("tenant-id")} hint={t("tenant-id-hint")} min={1} max={ID_MAX} {...bind("number")} />
              <SelectField label={t("size")} hint={t("size-hint")} options={sizes(0)} {...bind("size")} />
              {shards.length > 1 && <SelectField label={t("shard")} options={[["", t("shard-any")], ...shards.map(({ id }): Option => [String(id), String(id)])]} {...bind("shard")} />}
            </div>
          </Advanced>
        )}
      </Editor>
    </FormPage>
  );
}
