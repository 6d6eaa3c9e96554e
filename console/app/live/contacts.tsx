// The open contacts, by stage, queue or agent.

import { Eye, MessagesSquare } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { may } from "../api/session";
import { duration, UNKNOWN } from "../lib/format";
import { useFields, useLoad } from "../lib/hooks";
import { hrefOf, navigate } from "../lib/route";
import { visibleName } from "../lib/text";
import { Avatar } from "../ui/avatar";
import { Button } from "../ui/button";
import { channelIcon } from "../ui/channel";
import { Badge, Empty, Problem } from "../ui/feedback";
import { Card, type Column, Pager, Table } from "../ui/layout";
import { type Agent, agentName, agentNames, channelName, type LiveView, queueName } from "../ui/names";
import { agentOf, type Contact, pageOfContacts, stageOf, STAGES, toneOf } from "./contact";
import { namedPages } from "./customers";
import { t } from "./messages";

const POLL_MS = 700;

interface ContactsProps {
  view: LiveView;
  agent?: Agent;
  queue?: string;
  /** The conversation in the watch panel. */
  watched?: string;
  onShow(shown: { queue?: string }): void;
}

export function Contacts({ view, agent, queue, watched, onShow }: ContactsProps): VNode {
  const [{ state }, bind] = useFields({ state: "" });
  const filter = `${state} ${queue} ${agent?.seat}`;
  const [paged, setPaged] = useState({ filter, cursors: [] as string[] });
  const cursors = paged.filter === filter ? paged.cursors : [];
  const [named] = useState(namedPages);
  const { data, error } = useLoad(async () => {
    const wanted = agent ? { agent: agent.seat } : { stage: STAGES.find((one) => one === state), queue };
    const page = await named((withNames) => pageOfContacts({ ...wanted, after: cursors.at(-1) }, withNames));
    return { ...page, names: await agentNames(page.contacts.map(agentOf)) };
  }, [filter, cursors.at(-1)], POLL_MS);

  function who({ contact, customer_name, account, queue }: Contact): VNode {
    const name = visibleName(customer_name);
    const icon = /^\p{L}/u.test(name) ? undefined : channelIcon(view.channels.find((one) => one.account === account)?.kind ?? "api");
    return (
      <span class="live-who">
        <Avatar name={name} icon={icon} />
        <span>
          <bdi>{name || t("contact-numbered", { id: contact })}</bdi>
          <small class="hint">{queue && <><bdi>{queueName(view, queue)}</bdi> · </>}<bdi>{channelName(view, account)}</bdi></small>
        </span>
      </span>
    );
  }
  const stage = (contact: Contact): VNode => (
    <><Badge tone={toneOf(stageOf(contact))}>{t(`stage-${stageOf(contact)}`)}</Badge> {contact.overdue && <Badge tone="bad">{t("overdue")}</Badge>}</>
  );
  function agentCell(contact: Contact): VNode | string {
    const seat = agentOf(contact);
    return seat ? <bdi>{agentName(data?.names[seat], seat)}</bdi> : UNKNOWN;
  }
  const since = (contact: Contact): number => (contact.state === "in_service" ? contact.assigned_at_ms : (contact.queued_at_ms ?? contact.waiting_since_ms)) ?? contact.began_at_ms;
  const watch = ({ contact, conversation }: Contact): VNode => (
    <Button small icon={Eye} data-watch={contact} aria-pressed={conversation === watched} onClick={() => navigate(hrefOf(["live", conversation]))}>{t("watch")}</Button>
  );
  const columns: Column<Contact>[] = [
    { label: t("customer"), cell: who },
    { label: t("state"), cell: stage },
    { label: t("agent"), cell: agentCell },
    { label: t("elapsed"), number: true, cell: (contact) => duration(view.at_ms - since(contact)) },
    ...(may("read_transcripts") ? [{ label: t("actions"), number: true, cell: watch }] : []),
  ];
  const filters = agent ? <Button small onClick={() => onShow({})}>{t("show-all")}</Button> : (
    <>
      <select name="queue" aria-label={t("queue")} value={queue ?? ""} onInput={(event) => onShow({ queue: event.currentTarget.value || undefined })}>
        <option value="">{t("all-queues")}</option>
        {view.queues.map(({ name }) => <option key={name} value={name}>{queueName(view, name)}</option>)}
      </select>
      <select aria-label={t("state")} {...bind("state")}>
        <option value="">{t("all-states")}</option>
        {STAGES.map((one) => <option value={one}>{t(`stage-${one}`)}</option>)}
      </select>
    </>
  );
  const next = data?.next;
  const isFiltered = !!(agent || queue || state || cursors.length || next);
  return (
    <Card id="contacts" title={agent ? t("contacts-of", { name: agentName(agent.name, agent.seat) }) : t("open-contacts")} actions={filters}>
      <Problem error={error} />
      {data?.contacts.length === 0 && !isFiltered
        ? <Empty icon={MessagesSquare} title={t("no-contacts")}>{t("no-contacts-lead")}</Empty>
        : <Table caption={t("open-contacts")} columns={columns} rows={data?.contacts} attributes={(one) => ({ "key": one.contact, "data-state": stageOf(one) })} />}
      <Pager previous={cursors.length > 0 && (() => setPaged({ filter, cursors: cursors.slice(0, -1) }))}
        next={!!next && (() => setPaged({ filter, cursors: [...cursors, next] }))} />
    </Card>
  );
}
