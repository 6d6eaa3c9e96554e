// The tenant on screen: its name, and a picker for those who reach several.

import { computed, effect, signal } from "@preact/signals";
import { ChevronsUpDown } from "lucide-preact";
import type { VNode } from "preact";
import { base, ok } from "../api/client";
import { FROM_ABROAD, may, pickedTenant, staff, tenant, tenantsAbroad } from "../api/session";
import { hrefOf, navigate, route } from "../lib/route";
import { tabStore } from "../lib/storage";
import { visibleName } from "../lib/text";
import { inboxElsewhere, me } from "./access";
import { t } from "./messages";

const CHOSEN = "console.tenant";
// A page that comes from another region names the tenant that was on screen there.
const arrived = new URL(location.href);
if (arrived.searchParams.has("tenant") && !arrived.pathname.endsWith("/wall/")) {
  tabStore.set(CHOSEN, arrived.searchParams.get("tenant"));
  tabStore.set(FROM_ABROAD, "1");
  arrived.searchParams.delete("tenant");
  history.replaceState(history.state, "", arrived);
}
const names = signal(new Map<number, string | null | undefined>());
const reached = computed(() => me.value?.tenants.join() ?? "");

const nameOf = (id: number | null): string => visibleName(names.value.get(id ?? 0) ?? me.value?.tenant_name);
export const labelOf = (id: number | null): string => nameOf(id) || t("tenant-named", { id: String(id) });

/** A team without a name has a number only where there are others to tell it from. */
export const tenantLabel = computed(() => ((me.value?.tenants.length ?? 0) > 1 ? labelOf(tenant.value) : nameOf(tenant.value)));

export function showTenant(id: number): void {
  tabStore.set(CHOSEN, String(id));
  pickedTenant.value = id;
  tenant.value = id;
}

/** Keeps `tenant` among those that the person reaches, and reads their names. */
export function followTenants(): void {
  effect(() => {
    const holder = me.value;
    if (!holder) return;
    tabStore.set(FROM_ABROAD, null);
    const here = holder.tenants.filter((id) => !tenantsAbroad.value.includes(id));
    tenant.value = here.find((id) => String(id) === tabStore.get(CHOSEN)) ?? holder.tenant ?? here[0] ?? null;
  });
  // Opening one of the inbox's conversations, as by accepting an offer, returns to its tenant.
  route.subscribe(({ section, parts }) => {
    const id = inboxElsewhere.peek();
    if (id !== undefined && section === "inbox" && parts[0]) showTenant(id);
  });
  const isInSettings = computed(() => route.value.section === "settings");
  effect(() => {
    // A tenant is renamed in the settings.
    void isInSettings.value;
    if (!reached.value || !may("read_figures")) return;
    ok(staff.GET("/v1/tenants")).then(({ tenants }) => (names.value = new Map(tenants.map((one) => [one.tenant, one.name]))), () => {});
  });
}

function choose(event: Event): void {
  const { value } = event.currentTarget as HTMLSelectElement;
  // Ids in the address belong to the previous tenant.
  const { section, parts } = route.peek();
  if (section && section !== "inbox") navigate(hrefOf(section === "settings" ? [section, ...parts.slice(0, 1)] : [section]), "replace");
  showTenant(Number(value));
}

export function TenantPicker(): VNode {
  const ids = me.value?.tenants ?? [];
  return (
    <div class="rail-tenant" data-several={ids.length > 1} title={tenantLabel.value || t("product")}>
      <img src={`${base}console/icon.svg`} alt="" width={32} height={32} />
      <bdi class="rail-tenant-name">{tenantLabel.value || "Tidegate"}</bdi>
      {ids.length > 1 && (
        <>
          <ChevronsUpDown size={12} aria-hidden />
          <select id="tenant" aria-label={t("tenant")} value={String(tenant.value)} onChange={choose}>
            {ids.map((id) => <option key={id} value={id}>{labelOf(id)}</option>)}
          </select>
        </>
      )}
    </div>
  );
}
