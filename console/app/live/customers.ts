// Customers' names: those of the listed contacts, and that of the watched one.

import { ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { profileOf } from "../conversations/transcript";
import { visibleName } from "../lib/text";
import type { ContactPage } from "./contact";

type Item = Schemas["TranscriptRow"];

/** A name may be given, changed or erased while its contact is listed. */
const NAMES_FRESH_MS = 4_000;

/** Reads pages of contacts with their names. Names cost the server much more than the list, so they are reused for a few seconds. */
export function namedPages(): (read: (withNames: boolean) => Promise<ContactPage>) => Promise<ContactPage> {
  let [known, readAt] = [new Map<string, string | null | undefined>(), -Infinity];
  return async (read) => {
    const plain = performance.now() - readAt < NAMES_FRESH_MS ? await read(false) : undefined;
    if (plain?.contacts.every(({ contact }) => known.has(contact))) {
      return { ...plain, contacts: plain.contacts.map((one) => ({ ...one, customer_name: known.get(one.contact) })) };
    }
    const page = await read(true);
    [known, readAt] = [new Map(page.contacts.map((one) => [one.contact, one.customer_name])), performance.now()];
    return page;
  };
}

/** The directory's name, then the one that the visitor gave, then an address or a number. Empty if there is none. */
export function customerName(record: Pick<Schemas["CustomerView"], "name" | "emails" | "phones"> | undefined, items: Item[]): string {
  const profile = profileOf(items);
  return visibleName(record?.name || profile?.name || record?.emails[0] || profile?.email || record?.phones[0]);
}

export async function readCustomer(conversation: string): Promise<Schemas["CustomerView"] | undefined> {
  const found = ok(staff.GET("/v1/tenants/{tenant}/customers", { params: { path: inTenant(), query: { conversation } } }));
  return found.then(({ customers }) => customers[0], () => undefined);
}

export async function readItems(conversation: string, after: number, limit: number): Promise<Item[]> {
  const params = { path: inTenant({ conversation }), query: { after, limit } };
  return (await ok(staff.GET("/v1/tenants/{tenant}/conversations/{conversation}/messages", { params }))).items;
}
