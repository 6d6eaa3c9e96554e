// What a team lead's second grant adds to the inbox.

import { deskGrant, may, staffGrant, tenant } from "../../api/session";

/** The desk's tenant, which need not be the one on screen in other sections. */
export const deskTenant = (): { tenant: string } => ({ tenant: String(deskGrant.peek()?.me.tenant) });

export const leadMay = (permission: string): boolean =>
  may(permission) && (staffGrant.value?.me.tenants.includes(deskGrant.value?.me.tenant ?? -1) ?? false);

/** While another tenant is on screen, nothing new is started in the desk's. */
export const isDeskTenantShown = (): boolean => tenant.value === null || tenant.value === deskGrant.value?.me.tenant;
