// Who had a seat when. A seat's next agent is another person.

import { ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";

export type Tenure = Schemas["Tenure"];

export const readTenures = async (agent: string): Promise<Tenure[]> =>
  (await ok(staff.GET("/v1/tenants/{tenant}/agents/{agent}/tenures", { params: { path: inTenant({ agent }) } }))).tenures;

/** The name of the seat's agent at a time; without one, of its latest agent. */
export const holderAt = (tenures: Tenure[] | undefined, atMs?: number): string | undefined =>
  (atMs === undefined ? tenures?.at(-1) : tenures?.find((one) => atMs <= (one.until_ms ?? Infinity)))?.name;
