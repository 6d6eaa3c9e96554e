// The customers' names of the contacts on screen.
//
// A contact does not carry its customer's name, and each look-up is audited. So they are made one at a time, and remembered.

import { useEffect, useRef, useState } from "preact/hooks";
import { ok, type Schemas } from "../api/client";
import { inTenant, may, staff } from "../api/session";
import { profileOf } from "../conversations/transcript";
import { visibleName } from "../lib/text";
import type { Contact } from "./contact";

type Item = Schemas["TranscriptRow"];

const FIRST_ITEMS = 20;
const PAUSE_MS = 120;
/** A visitor may give their name a little after the chat begins. */
const AGAIN_AFTER_MS = 4_000;
const TRIES_MAX = 3;
const REMEMBERED_MAX = 500;

/** The directory's name, then the one that the visitor gave, then an address or a number. Empty if there is none. */
export function customerName(record: Pick<Schemas["CustomerView"], "name" | "emails" | "phones"> | undefined, items: Item[]): string {
  const profile = profileOf(items);
  return visibleName(record?.name || profile?.name || record?.emails[0] || profile?.email || record?.phones[0]);
}

export async function readCustomer(conversation: string): Promise<Schemas["CustomerView"] | undefined> {
  const found = ok(staff.GET("/v1/tenants/{tenant}/customers", { params: { path: inTenant(), query: { conversation } } }));
  return found.then(({ customers }) => customers[0], () => undefined);
}

export async function readItems(conversation: string, after: number, max: number): Promise<Item[]> {
  const params = { path: inTenant({ conversation }), query: { after, max } };
  return (await ok(staff.GET("/v1/tenants/{tenant}/conversations/{conversation}/messages", { params }))).items;
}

async function lookUp(conversation: string): Promise<string> {
  const record = await readCustomer(conversation);
  return customerName(record, record?.name ? [] : await readItems(conversation, 0, FIRST_ITEMS).catch(() => []));
}

/** Gives a conversation's customer's name: empty until it is known, and for roles that may not read transcripts. */
export function useCustomerNames(contacts: Contact[] = []): (conversation: string) => string {
  const [, redraw] = useState({});
  const known = useRef(new Map<string, { name: string; etag: string; tries: number; at: number }>()).current;
  const isBusy = useRef(false);
  useEffect(() => {
    const wanted = contacts.find(({ conversation, etag }) => {
      const last = known.get(conversation);
      return !last || (!last.name && last.etag !== etag && last.tries < TRIES_MAX && performance.now() - last.at > AGAIN_AFTER_MS);
    });
    if (!wanted || isBusy.current || !may("read_transcripts")) return;
    isBusy.current = true;
    const { conversation, etag } = wanted;
    lookUp(conversation).then((name) => {
      known.set(conversation, { name, etag, tries: (known.get(conversation)?.tries ?? 0) + 1, at: performance.now() });
      for (const old of [...known.keys()].slice(0, -REMEMBERED_MAX)) known.delete(old);
      setTimeout(() => {
        isBusy.current = false;
        redraw({});
      }, PAUSE_MS);
    });
  });
  return (conversation) => known.get(conversation)?.name ?? "";
}
