// One past contact: its transcript, facts, findings and routing.

import { ArrowLeft, Link, UserRound } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { base } from "../api/client";
import { dateTime } from "../lib/dates";
import { duration } from "../lib/format";
import { useLoad } from "../lib/hooks";
import { hrefOf } from "../lib/route";
import { visibleName } from "../lib/text";
import { Avatar } from "../ui/avatar";
import { IconButton } from "../ui/button";
import { copyLink } from "../ui/copy-link";
import { readDispositions } from "../ui/dispositions";
import { Loading, Problem } from "../ui/feedback";
import { agentName, type Catalog, channelName, labelOf, queueName } from "../ui/names";
import { Explanation } from "./explanation";
import { type Contact, readContact } from "./history";
import { named, t } from "./messages";
import { Outcome } from "./outcome";
import { CustomerFacts, Facts, Findings, profileOf, StaffTranscript } from "./transcript";

interface Props {
  /** Their name in the list of results. */
  customer?: string | null;
  id: string;
  catalog?: Catalog;
  match?: number;
  /** The address of the results. */
  back: string;
}

const textOf = (value: unknown): string => visibleName(typeof value === "string" ? value : JSON.stringify(value));

function ContactFacts({ contact, catalog }: { contact: Contact; catalog?: Catalog }): VNode {
  const { requested_ms, ended_ms, talk_ms, wrap_up_ms, transfers, reopens, ticket } = contact;
  const codes = useLoad(() => (contact.disposition ? readDispositions() : undefined), [contact.disposition]).data;
  const waitEnded = contact.assigned_ms ?? ended_ms;
  const served = contact.segments.filter((one) => one.accepted_ms).map((one) => agentName(one.agent_name, one.agent));
  const agents = [...new Set(served.length > 0 ? served : contact.agent ? [agentName(contact.agent_name, contact.agent)] : [])];
  const answer = (question: string, value: unknown): string => (question === "solved" ? t(value ? "yes" : "no") : textOf(value));
  return (
    <Facts
      facts={[
        [t("channel"), visibleName(contact.channel) || channelName(catalog, contact.account_id)],
        [t("direction"), contact.direction !== "inbound" && named("direction", contact.direction)],
        [t("queue"), contact.queue && queueName(catalog, contact.queue)],
        [t("handled-by"), agents.join(t("list-join"))],
        [t("began"), dateTime(contact.began_ms)],
        [t("ended"), ended_ms ? dateTime(ended_ms) : ""],
        [t("wait"), requested_ms && waitEnded ? duration(waitEnded - requested_ms) : ""],
        [t("talk-time"), talk_ms > 0 && duration(talk_ms)],
        [t("wrap-up-time"), wrap_up_ms > 0 && duration(wrap_up_ms)],
        [t("transfers"), transfers > 0 && String(transfers)],
        [t("disposition"), contact.disposition && labelOf(codes?.find(({ code }) => code === contact.disposition), contact.disposition)],
        [t("search-reference"), visibleName(contact.reference)],
        [t("ticket-due"), ticket && dateTime(ticket.due_ms)],
        [t("reopens"), reopens && <a href={hrefOf(["conversations", reopens])}>{t("contact-numbered", { id: reopens })}</a>],
        ...Object.entries(contact.survey).map(([question, value]): [string, string] => [named("survey", question), value === null ? "" : answer(question, value)]),
        ...Object.entries(contact.attributes ?? {}).map(([name, value]): [string, string] => [visibleName(name), textOf(value)]),
      ]}
    />
  );
}

export function Detail({ id, catalog, match, back, customer }: Props): VNode {
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => panel.current?.focus({ preventScroll: true }), []);
  const { data: contact, error } = useLoad(() => readContact(id), [id]);
  const items = contact?.items ?? [];
  const [name, number] = [visibleName(customer || profileOf(items)?.name), t("contact-numbered", { id })];
  return (
    <section class="contact" id="detail" tabindex={-1} aria-label={number} ref={panel}>
      <header>
        <a class="button quiet icon" id="back-to-results" href={back} title={t("back-to-results")} aria-label={t("back-to-results")}><ArrowLeft size={16} aria-hidden /></a>
        <Avatar name={name} size={36} />
        <div class="grow">
          <h2><bdi>{name || number}</bdi></h2>
          {contact && <p class="hint">{name && `${number} `}<Outcome outcome={contact.exit} /></p>}
        </div>
        {contact && contact.direction !== "internal" && (
          <a class="button quiet icon" id="customer-page" href={hrefOf(["customers", contact.conversation])} title={t("customer-page")} aria-label={t("customer-page")}>
            <UserRound size={16} aria-hidden />
          </a>
        )}
        {isSecureContext && <IconButton id="copy-link" icon={Link} label={t("copy-link")} onClick={() => copyLink(`${base}console/${hrefOf(["conversations", id])}`)} />}
      </header>
      {!contact && <div class="contact-waiting">{error ? <Problem error={error} /> : <Loading />}</div>}
      {contact && (
        <div class="contact-body">
          <StaffTranscript conversation={contact.conversation} items={items} match={match} />
          <div class="contact-side">
            <Findings items={items} />
            <section><h3>{t("details")}</h3><CustomerFacts items={items} /><ContactFacts contact={contact} catalog={catalog} /></section>
            <section><h3>{t("routing")}</h3><Explanation contact={id} /></section>
          </div>
        </div>
      )}
    </section>
  );
}
