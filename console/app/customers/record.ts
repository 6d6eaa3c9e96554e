// A customer's record: its title, what a search text may look up, and the values of its form.

import type { Schemas } from "../api/client";
import { fitting, visibleName } from "../lib/text";
import { t } from "./messages";

export type Customer = Schemas["CustomerView"];
export type CustomerRecord = Schemas["CustomerRecord"];

export interface Draft {
  name: string;
  note: string;
  /** One on each line, as are `phones` and `external_ids`. */
  emails: string;
  phones: string;
  external_ids: string;
  country: string;
}

export type Attribute = [key: string, value: string];

const IDENTITIES_MAX = 8;
export const ATTRIBUTES_MAX = 16;
const LINE_BYTES_MAX = 256;
const EMAIL = /^[^\s@]+@[^\s@]+$/;

export const titleOf = (record: CustomerRecord): string =>
  visibleName(record.name || record.emails[0] || record.phones[0] || record.external_ids[0]) || t("unnamed", { id: record.id.slice(-6) });

/** The addresses, numbers or ids of a customer and of the records merged into them. */
export const identities = (customer: Customer, kind: "emails" | "phones" | "external_ids"): string[] =>
  [...new Set([customer, ...customer.merged].flatMap((record) => record[kind]))];

/** Tidegate's own id of an unsaved customer does not carry their address or number, which saving them would then lose. */
export function withLastingId(customer: Customer): Customer {
  const [[email], [phone]] = [customer.emails, customer.phones];
  return customer.state === "unsaved" && (email || phone) ? { ...customer, id: email ?? `tel:${phone}` } : customer;
}

/** The exact look-up that also finds somebody who was never saved, if the text allows one. */
export function lookUpOf(text: string): { email: string } | { phone: string } | { conversation: string } | undefined {
  if (EMAIL.test(text)) return { email: text };
  if (/^\+[\d\s().-]{7,}$/.test(text)) return { phone: text };
  return /^[0-9a-f]{32}$/.test(text) ? { conversation: text } : undefined;
}

export const attributesOf = (record?: CustomerRecord): Attribute[] => Object.entries(record?.attributes ?? {}).map(([key, value]) => [key, String(value)]);

export const draftOf = (record?: CustomerRecord): Draft => ({
  name: record?.name ?? "",
  note: record?.note ?? "",
  emails: record?.emails.join("\n") ?? "",
  phones: record?.phones.join("\n") ?? "",
  external_ids: record?.external_ids.join("\n") ?? "",
  country: "",
});

const entries = (text: string, separator = /[\n,;，；]/): string[] => [...new Set(text.split(separator).map((one) => one.trim()).filter(Boolean))];

export const needsCountry = (draft: Draft): boolean => entries(draft.phones).some((phone) => !/^[+＋]/.test(phone));

export function bodyOf(draft: Draft, attributes: Attribute[]) {
  return {
    name: draft.name.trim(),
    note: draft.note.trim(),
    emails: entries(draft.emails),
    phones: entries(draft.phones),
    external_ids: entries(draft.external_ids, /\n/),
    attributes: Object.fromEntries(attributes.filter(([key]) => key.trim()).map(([key, value]) => [key.trim(), value])),
    ...(needsCountry(draft) && draft.country ? { country: draft.country } : {}),
  };
}

/** The message for each field that cannot be saved as it is. */
export function faultsOf(draft: Draft, attributes: Attribute[]): Partial<Record<keyof Draft | "attributes", string>> {
  const body = bodyOf(draft, attributes);
  const faults: ReturnType<typeof faultsOf> = {};
  if (!fitting(body.name, LINE_BYTES_MAX).whole) faults.name = "fault-long";
  if (!fitting(body.note).whole) faults.note = "fault-long";
  if (body.emails.some((email) => !EMAIL.test(email))) faults.emails = "fault-emails";
  if (needsCountry(draft) && !draft.country) faults.country = "fault-country";
  for (const kind of ["emails", "phones", "external_ids"] as const) if (body[kind].length > IDENTITIES_MAX) faults[kind] = "fault-many";
  const filled = attributes.filter(([key, value]) => key.trim() || value);
  if (filled.length !== Object.keys(body.attributes).length) faults.attributes = "fault-attributes";
  if (filled.some(([, value]) => !fitting(value, LINE_BYTES_MAX).whole)) faults.attributes = "fault-long";
  return faults;
}
