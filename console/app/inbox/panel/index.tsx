// The customer panel: who the customer is, the conversation's tags and details, and their other conversations.

import { ArrowLeft } from "lucide-preact";
import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { dateTime } from "../../lib/dates";
import { duration } from "../../lib/format";
import { hrefOf } from "../../lib/route";
import { visible, visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { Button } from "../../ui/button";
import { Badge } from "../../ui/feedback";
import { leadMay } from "../list/access";
import { fullId } from "../list/model";
import type { Chat } from "../state/chat";
import { agentName } from "../state/people";
import { closeDialog } from "../state/screen";
import { about, hasClaim, knownName, nameOf, profileOf, queueName } from "../state/store";
import { Campaigns } from "./campaigns";
import { Documents } from "./documents";
import { Earlier } from "./earlier";
import { MergeCustomer } from "./merge";
import { t } from "./messages";
import { queueTime } from "./queue-time";
import { isKeptByMe, useKnown } from "./record";
import { type Fact, Facts, Section } from "./section";
import { Tags } from "./tags";
import "./panel.css";

function Record({ customer }: { customer: Schemas["CustomerView"] }): VNode | null {
  const records = [customer, ...customer.merged];
  const all = (kind: "emails" | "phones" | "external_ids"): string => records.flatMap((one) => one[kind]).join("\n");
  const facts: Fact[] = [
    [t("context-customer"), customer.name],
    [t("context-email"), all("emails")],
    [t("context-phone"), all("phones")],
    [t("context-id"), all("external_ids")],
    ...records.flatMap((one) => Object.entries(one.attributes)),
  ];
  const notes = records.map(({ note }) => note).filter(Boolean);
  if (!notes.length && !facts.some(([, value]) => value)) return null;
  return (
    <Section id="record" title={t("record")}>
      <Facts facts={facts} />
      {notes.map((note) => <p class="panel-note"><bdi>{visible(note)}</bdi></p>)}
      <small class="hint">{t("record-unproven")}</small>
    </Section>
  );
}

/** The id that the site or the channel vouches for, unless several people share the conversation. */
function VerifiedId({ chat }: { chat: Chat }): VNode | null {
  const ids = new Set(chat.customerItems.value.flatMap(({ kind, text }) => (text && (kind === "verified" || kind === "signed_in") ? [text] : [])));
  return ids.size === 1 ? <p id="verified-id" class="notice">{t("verified-id", { id: visibleName([...ids][0]) })}</p> : null;
}

function Profile({ chat }: { chat: Chat }): VNode | null {
  const { name, email, attributes } = profileOf(chat);
  const hasGiven = chat.customerItems.value.some(({ kind }) => kind === "profile");
  if (!hasGiven || (!name && !email && !Object.keys(attributes).length)) return null;
  return (
    <Section id="profile" title={t("profile")}>
      <Facts facts={[[t("context-customer"), name], [t("context-email"), email], ...Object.entries(attributes)]} />
      <small class="hint unverified">{t("unverified")}</small>
    </Section>
  );
}

/** The reference and attributes that a platform gave the current contact. */
function Task({ chat }: { chat: Chat }): VNode | null {
  const task = chat.items.value.findLast((item) => item.kind === "task" || item.kind === "began")?.task;
  const attributes = Object.entries(task?.attributes ?? {}).map(([key, value]): Fact => [key, typeof value === "string" ? value : JSON.stringify(value)]);
  if (!task?.reference && !attributes.length) return null;
  return <Section id="task" title={t("task")}><Facts facts={[[t("task-reference"), task?.reference], ...attributes]} /></Section>;
}

/** How the current contact came to this agent, if not straight from its queue. */
function originOf(chat: Chat): string | undefined {
  // In wrap-up the last transfer may be this agent's own.
  if (!chat.isServed.value) return undefined;
  const items = chat.items.value;
  const at = items.findLastIndex((item) => item.kind === "transferred" || item.kind === "began");
  const from = items[at]?.kind === "transferred" ? items.slice(0, at).findLast((item) => item.kind === "assigned") : undefined;
  if (from?.ai) return t("context-from-ai");
  if (from?.seat) return t("context-from", { name: agentName(from.seat, from.at) });
  return about(chat).returned ? t("offer-returned") : undefined;
}

function Details({ chat }: { chat: Chat }): VNode {
  const offer = about(chat);
  const items = chat.items.value;
  const [due, began] = [items.findLast((item) => item.kind === "order")?.due, items.findLast((item) => item.kind === "began")?.at];
  const queue = offer.queue ?? items.findLast((item) => item.kind === "queued")?.queue;
  const waited = queueTime(items);
  const facts: Fact[] = [
    [t("context-due"), due && dateTime(due)],
    [t("context-queue"), queue && queueName(queue)],
    [t("context-channel"), offer.channel],
    [t("context-class"), offer.class],
    [t("context-skills"), Object.entries(offer.skills ?? {}).map(([name, level]) => `${visibleName(name)} ${level}`).join(", ")],
    [t("context-started"), began && dateTime(began)],
    [t("context-waited"), waited === undefined ? undefined : duration(waited)],
    [t("context-replies"), (chat.replies.value ?? offer.replies)?.left],
    [t("context-contact"), chat.contact],
  ];
  return <Section id="contact-details" title={t("context")}><Facts facts={facts} /></Section>;
}

export function CustomerPanel({ chat }: { chat: Chat }): VNode {
  const known = useKnown(chat);
  const origin = originOf(chat);
  return (
    <aside class="context customer-panel" aria-label={t("customer")}>
      <Button small kind="quiet" id="details-close" icon={ArrowLeft} onClick={closeDialog}>{t("back")}</Button>
      <div class="panel-person">
        <Avatar name={knownName(chat)} size={56} />
        <h2><bdi>{nameOf(chat)}</bdi></h2>
        {known?.customer?.blocked && <Badge tone="bad">{t("blocked")}</Badge>}
        <VerifiedId chat={chat} />
        {origin && <p class="notice accent">{origin}</p>}
        {leadMay("read_transcripts") && chat.conversation && <a id="customer-page-link" href={hrefOf(["customers", fullId(chat.conversation)])}>{t("customer-page")}</a>}
        {known?.customer && !chat.role.value && (chat.isServed.value || isKeptByMe(chat)) && <MergeCustomer chat={chat} />}
      </div>
      {known?.customer && <Record customer={known.customer} />}
      <Profile chat={chat} />
      <Task chat={chat} />
      {hasClaim(chat) && !chat.role.value && !chat.isCampaignCall.value && <Campaigns chat={chat} />}
      <Documents chat={chat} />
      <Tags chat={chat} isEditable={hasClaim(chat) || isKeptByMe(chat)} />
      <Details chat={chat} />
      <Earlier chat={chat} known={known} />
    </aside>
  );
}
