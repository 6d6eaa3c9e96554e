// Names and kinds of channels. Lists name only an account's number, so an agent's desk learns the rest from what it sees.

import { signal } from "@preact/signals";
import { ok } from "../../api/client";
import { desk, ownKey, staff } from "../../api/session";
import { browserStore } from "../../lib/storage";
import { deskTenant, leadMay } from "./access";

const names = signal<Record<string, string>>({});
const kinds = signal<ReadonlyMap<string, string>>(new Map());

export const channelOfAccount = (account?: string): string | undefined => names.value[account ?? ""];
export const kindOfChannel = (name?: string): string | undefined => kinds.value.get(name ?? "");

export function learnChannel(account: string, name?: string | null): void {
  if (!name || names.peek()[account] === name) return;
  names.value = { ...names.peek(), [account]: name };
  browserStore.set(ownKey("channels"), JSON.stringify(names.peek()));
}

function learnKinds(channels: { name: string }[], kind: string): void {
  kinds.value = new Map([...kinds.peek(), ...channels.map(({ name }) => [name, kind] as const)]);
}

let hasAskedHistory = false;

/** The agent's past contacts name their accounts. That search is audited, so it is made once, and only when needed. */
export async function learnAccounts(accounts: string[]): Promise<void> {
  if (hasAskedHistory || leadMay("read_floor") || accounts.every((account) => names.peek()[account])) return;
  hasAskedHistory = true;
  const page = await ok(desk.GET("/v1/desk/contacts")).catch(() => undefined);
  for (const { account, channel } of page?.contacts ?? []) learnChannel(account, channel);
}

/** A failure leaves rows with the plain icon. */
export async function loadChannels(): Promise<void> {
  names.value = JSON.parse(browserStore.get(ownKey("channels")) ?? "{}");
  async function asLead(): Promise<void> {
    const { channels } = await ok(staff.GET("/v1/tenants/{tenant}/channels", { params: { path: deskTenant() } }));
    for (const channel of channels) {
      learnChannel(String(channel.account), channel.name);
      learnKinds([channel], channel.kind);
    }
  }
  const mailboxes = async (): Promise<void> => learnKinds((await ok(desk.GET("/v1/desk/mailboxes"))).mailboxes, "email");
  const lines = async (): Promise<void> => learnKinds((await ok(desk.GET("/v1/desk/lines"))).lines, "voice");
  await Promise.allSettled(leadMay("read_floor") ? [asLead()] : [mailboxes(), lines()]);
}
