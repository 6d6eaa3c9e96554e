// Who the visitor is: what the site says of them or they typed, which forms are due, and telling the server.

import { computed } from "@preact/signals";
import { language } from "../lib/language";
import { fitting, freshId } from "../lib/text";
import { isContinued, lastOf } from "./contact";
import { openSession, renewSession, session, web } from "./session";
import { isEmbedded, revision, settings, site, tellSite } from "./site";
import { closed, face, hasUnsent, isUnderWay, items, saved } from "./state";

export type Detail = "name" | "email";

export interface DueForm {
  kind: "pre-chat" | "offline";
  fields: Detail[];
}

const DETAILS: Detail[] = ["name", "email"];
const ATTRIBUTES_MAX = 16;
const RETRY_MS = 2_000;

/** Text within the server's limits, so that a long value costs its end and not the whole profile. */
const clean = (value: unknown, bytes = 64): string => fitting(String(value ?? "").replace(/\p{Cc}/gu, " ").trim(), bytes).text;

export const profile = computed(() => {
  void revision.value;
  const { visitor } = site.value;
  const attributes = Object.entries(visitor.attributes ?? {}).map(([key, value]) => [clean(key), clean(value, 128)]);
  return {
    name: clean(visitor.name || saved.get("name")) || undefined,
    email: clean(visitor.email || saved.get("email"), 254) || undefined,
    attributes: Object.fromEntries(attributes.filter(([key, value]) => key && value).slice(0, ATTRIBUTES_MAX)) as Record<string, string>,
  };
});

/** The widget's form that stands in place of the message field. */
export const dueForm = computed((): DueForm | undefined => {
  if (!isEmbedded || isUnderWay.value || isContinued(items.value) || hasUnsent.value) return undefined;
  if (closed.value) return closed.value.takes_messages ? { kind: "offline", fields: DETAILS.filter((one) => !site.value.visitor[one]) } : undefined;
  const wanted = (settings.value.preChat ?? "").split(",").map((field) => field.trim());
  const fields = DETAILS.filter((one) => wanted.includes(one) && !profile.value[one]);
  return fields.length ? { kind: "pre-chat", fields } : undefined;
});

/** An offer shows the name that came with the newest session. */
export async function introduce(): Promise<void> {
  const { name } = profile.peek();
  if (name === session.name) return;
  session.name = name;
  if (name && session.token) await openSession().catch(() => {});
}

/** Stores what the visitor typed. */
export async function saveDetails(values: Partial<Record<Detail, string>>): Promise<void> {
  for (const field of DETAILS) if (values[field]) saved.set(field, values[field]);
  revision.value += 1;
  await introduce();
}

let isSending = false;
/** What this tab last knew to be sent. Another tab may say something else, and must not be answered. */
let settled = "";

/** Sends the profile once for each contact, and again when it changes. */
export async function sendProfile(): Promise<void> {
  const began = lastOf(items.peek(), "began")?.n;
  const known = profile.peek();
  const fields = known.email && face.peek().email_replies ? { ...known, language: language.peek() } : known;
  const [entry, last] = [JSON.stringify([began, JSON.stringify(fields)]), saved.get("profile") ?? "[0]"];
  if (entry === last) settled = entry;
  // After a reload, earlier contacts pass by again.
  const isNew = began && began >= parseInt(last.slice(1)) && entry !== settled;
  const isEmpty = !known.name && !known.email && !Object.keys(known.attributes).length;
  if (isSending || !isNew || !isUnderWay.peek() || isEmpty) return;
  isSending = true;
  const status = await web.POST("/v1/web/profile", { body: { client_msg_id: freshId(), ...fields } }).then(({ response }) => response.status, () => 503);
  const isSettled = status < 500 && ![401, 429].includes(status);
  if (isSettled) saved.set("profile", (settled = entry));
  if (isSettled && status >= 400) tellSite({ type: "error", detail: "profile" });
  if (status === 401) await renewSession();
  setTimeout(() => {
    isSending = false;
    sendProfile();
  }, isSettled ? 0 : RETRY_MS);
}
