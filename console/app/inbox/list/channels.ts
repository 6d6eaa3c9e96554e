// Names and kinds of channels. An open chat names only its channel, and a team lead's row only its account.

import { signal } from "@preact/signals";
import { ok } from "../../api/client";
import { staff } from "../../api/session";
import { deskTenant, leadMay } from "./access";

const names = signal<ReadonlyMap<string, string>>(new Map());
const kinds = signal<ReadonlyMap<string, string>>(new Map());

export const channelOfAccount = (account?: string): string | undefined => names.value.get(account ?? "");
export const kindOfChannel = (name?: string): string | undefined => kinds.value.get(name ?? "");

export function learnKind(name?: string | null, kind?: string | null): void {
  if (name && kind && kinds.peek().get(name) !== kind) kinds.value = new Map([...kinds.peek(), [name, kind]]);
}

/** A failure leaves a team lead's rows with the plain icon. */
export async function loadChannels(): Promise<void> {
  if (!leadMay("read_floor")) return;
  const page = await ok(staff.GET("/v1/tenants/{tenant}/channels", { params: { path: deskTenant() } })).catch(() => undefined);
  names.value = new Map(page?.channels.map(({ account, name }) => [String(account), name]));
  for (const { name, kind } of page?.channels ?? []) learnKind(name, kind);
}
