// Sends e-mail, and watches what becomes of it.

import { ApiError, ok, type Schemas } from "../../api/client";
import { desk } from "../../api/session";
import { freshId } from "../../lib/text";
import { toast } from "../../ui/feedback";
import type { Chat } from "../state/chat";
import { rememberName } from "../state/store";
import { addresses } from "./addresses";
import { change, type Draft, drafts, keyOf, type Owner, putDraft, putSent, reading, sending, type Sent, sent } from "./drafts";
import { reason, t } from "./messages";
import { pathOf } from "./thread";

const FIELD_PROBLEMS: Record<string, string> = {
  "/to": "mail-bad-address", "/cc": "mail-bad-address", "/bcc": "mail-bad-address", "/quote": "mail-quote-strangers", "/text": "mail-long-text",
};

export const isUnreached = ({ delivery }: { delivery: string }): boolean => delivery !== "sent" && delivery !== "waiting";
export const deliveryText = (state: string): string => t([`mail-delivery-${state}`, `undelivered-${state}`].find(t.has) ?? "undelivered-refused");

export function requestOf(draft: Draft, text: string, conversation = draft.forward?.conversation): Schemas["DeskMail"] {
  return {
    id: draft.id,
    answers: conversation ? { conversation, n: draft.n, merged: draft.merged } : undefined,
    ...(draft.forward ? { forward: true, forward_attachments: draft.forward.parts } : { quote: draft.quote }),
    to: addresses(draft.to),
    cc: addresses(draft.cc),
    bcc: addresses(draft.bcc),
    subject: draft.subject,
    text,
    attachments: draft.files,
  };
}

function missing(draft: Draft, text: string): string | false {
  if (!addresses(draft.to).length) return "mail-needs-to";
  if (!draft.n && !draft.subject.trim()) return "mail-needs-subject";
  return !text.trim() && !draft.files.length && !draft.forward && "mail-needs-text";
}

/** Returns the draft once the node has it, or else the reason. What cannot be sent stays. */
export async function sendDraft(owner: Owner, text: string): Promise<{ done?: Draft; problem?: string }> {
  const key = keyOf(owner);
  if (sending.peek().has(key)) return {};
  change(owner, {});
  const draft = drafts.peek()[key];
  if (!draft) return { problem: t("mail-not-loaded") };
  const lacks = reading.get(key) ? "mail-reading" : missing(draft, text);
  if (lacks) return { problem: t(lacks) };
  sending.value = new Set([...sending.peek(), key]);
  try {
    const body = requestOf(draft, text, typeof owner === "string" ? undefined : owner.conversation);
    const place = await ok(desk.POST("/v1/desk/mailboxes/{mailbox}/messages", { params: { path: { mailbox: draft.mailbox } }, body }));
    putSent([...sent.peek().filter((one) => idOf(one) !== idOf(place)), { ...place, subject: draft.subject, to: draft.to, state: "waiting", polls: 0 }]);
    if (!body.answers) rememberName(place.conversation, addresses(draft.to)[0]);
    return { done: draft };
  } catch (error) {
    const known = error instanceof ApiError && FIELD_PROBLEMS[error.problem.field ?? ""];
    return { problem: known ? t(known) : reason(error) };
  } finally {
    sending.value = new Set([...sending.peek()].filter((one) => one !== key));
  }
}

export async function sendMailReply(chat: Chat): Promise<void> {
  const text = chat.drafts.reply.peek();
  const { done, problem } = await sendDraft(chat, text);
  if (problem) toast(t("failed", { why: problem }), "bad");
  if (!done) return;
  // What was typed or attached meanwhile stays, and keeps its recipients.
  const [typed, draft] = [chat.drafts.reply.peek(), drafts.peek()[chat.conversation] ?? done];
  const [rest, files] = [typed.startsWith(text) ? typed.slice(text.length) : typed, draft.files.filter((file) => !done.files.includes(file))];
  chat.drafts.reply.value = rest.trim() ? rest : "";
  putDraft(chat.conversation, rest.trim() || files.length ? { ...draft, id: freshId(), files } : undefined);
}

export const idOf = ({ conversation, n }: { conversation: string; n: number }): string => `${conversation}/${n}`;

/** Asks once what became of it. A delivered e-mail leaves the list. */
export async function checkDelivery(mail: Sent): Promise<void> {
  const next = { ...mail, polls: mail.polls + 1 };
  try {
    const { recipients, delivery } = await ok(desk.GET("/v1/desk/mail/{conversation}/{n}", { params: { path: pathOf(mail) } }));
    const unreached = recipients.filter(isUnreached);
    if (unreached.length) next.to = unreached.map((one) => one.address).join(", ");
    next.state = unreached[0]?.delivery ?? delivery ?? "waiting";
  } catch (error) {
    if (error instanceof ApiError && error.problem.status === 404) next.state = "sent";
  }
  putSent(sent.peek().flatMap((one) => (idOf(one) !== idOf(mail) ? one : next.state === "sent" ? [] : next)));
}
