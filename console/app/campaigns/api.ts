// The campaigns' operations, and who may use which.

import type { Schemas } from "../api/client";
import { operations } from "../api/operations";
import { staff, staffGrant, tenant } from "../api/session";

export type Campaign = Schemas["Campaign"];
export type Row = Schemas["CampaignRow"];
export type Import = Schemas["CampaignImport"];

export const REFRESH_MS = 2_000;

export const api = operations("", () => [staff, tenant.peek()]);

/** Others see settings and totals, but no rows. */
export const mayManage = (): boolean => ["supervisor", "operator", "admin"].includes(staffGrant.value?.me.role ?? "");
export const mayUnlist = (): boolean => staffGrant.value?.me.role === "admin";

export const isCall = ({ settings }: Campaign): boolean => settings.channel === "voice";
