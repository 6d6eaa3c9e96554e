// Transcripts of the HTTP API as items.

import type { Schemas } from "../api/client";
import type { Item } from "./item";

const KINDS: Record<string, string> = {
  from_customer: "customer",
  from_seat: "agent",
  explained: "ai",
  whispered: "whisper",
  left: "gone",
  surveyed: "survey",
  answered: "answer",
  identity_proved: "linked",
  identity_taken_back: "unlinked",
};
const ROW_KINDS = Object.fromEntries(Object.entries(KINDS).map(([row, kind]) => [kind, row]));

/** The HTTP API's name for a kind of item. */
export const rowKind = (kind: string): string => ROW_KINDS[kind] ?? kind;

/** Its `seat` stays decimal, whereas a desk's socket sends it in hexadecimal. */
export function fromRow({ item, at_ms, due_ms, kind, conversation, ...rest }: Schemas["TranscriptRow"]): Item {
  const fields = { ...rest, at: at_ms, kind: (item === "other" && rest.event) || (KINDS[item] ?? item), due: due_ms, reason: rest.reason ?? kind, order: conversation };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== null && value !== undefined)) as unknown as Item;
}
