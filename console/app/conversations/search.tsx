// The search of the history: filters above, results beside the chosen contact.

import { MessagesSquare, SearchX } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/session";
import { dateTime, hourMinute, isoDay, monthDay } from "../lib/dates";
import { useLoad } from "../lib/hooks";
import { hrefOf, navigate, route } from "../lib/route";
import { itemText, visible, visibleName } from "../lib/text";
import { previewText } from "../transcript/sentences";
import { Avatar } from "../ui/avatar";
import { channelIcon } from "../ui/channel";
import { Empty, Loading, Notice, Problem } from "../ui/feedback";
import { Pager } from "../ui/layout";
import { agentName, type Catalog, channelName, queueName, useCatalog } from "../ui/names";
import { Detail } from "./detail";
import { Filters } from "./filters";
import { type Contact, type Filter, filterIn, search } from "./history";
import { t } from "./messages";
import { Outcome } from "./outcome";

const PREVIEW_MAX = 300;

function Result({ contact, catalog, href, isChosen }: { contact: Contact; catalog?: Catalog; href: string; isChosen: boolean }): VNode {
  const { began_ms, queue, agent, account_id: account, snippet } = contact;
  const Icon = channelIcon(contact.call ? "voice" : (catalog?.channels.find((one) => one.account === account)?.kind ?? "web"));
  const name = visibleName(contact.customer_name);
  const preview = itemText({ ai: !snippet && contact.preview?.from === "agent", text: (snippet ?? contact.preview)?.text });
  const about = [queue && queueName(catalog, queue), agent && agentName(contact.agent_name, agent)].filter(Boolean);
  return (
    <li>
      <a href={href} data-contact={contact.contact} aria-current={isChosen ? "true" : undefined}>
        <Avatar name={name} size={36} />
        <b class="ellipsis"><bdi>{name || t("contact-numbered", { id: contact.contact })}</bdi></b>
        <time class="hint" title={dateTime(began_ms)}>{isoDay(began_ms) !== isoDay(now()) && `${monthDay(began_ms)} `}{hourMinute(began_ms)}</time>
        <span class="archive-about hint">
          <Icon size={13} role="img" aria-label={channelName(catalog, account)} />
          <span class="grow ellipsis">{about.map((part, at) => <>{at > 0 && " · "}<bdi>{part}</bdi></>)}</span>
          <Outcome outcome={contact.exit} />
        </span>
        {preview && <span class="archive-snippet" dir="auto">{previewText(snippet ? undefined : contact.preview?.from, visible(preview.slice(0, PREVIEW_MAX)))}</span>}
      </a>
    </li>
  );
}

export function Search(): VNode {
  const { parts, query } = route.value;
  const [catalog, filter, chosen] = [useCatalog(), filterIn(query), /^\d+$/.test(parts[0] ?? "") ? parts[0] : undefined];
  const [turn, setTurn] = useState(0);
  const key = JSON.stringify([filter, turn]);
  const [paging, setPaging] = useState({ key, cursors: [] as string[] });
  const cursors = paging.key === key ? paging.cursors : [];
  const { data, error } = useLoad(() => search(filter, cursors.at(-1)), [key, cursors.at(-1)]);
  const [next, isFiltered] = [data?.next_cursor, Object.values(filter).some(Boolean)];
  const listed = data?.contacts.find((one) => one.contact === chosen);
  function searchFor(wanted: Filter): void {
    navigate(hrefOf(["conversations"], wanted));
    setTurn(turn + 1);
  }
  return (
    <div class="archive" data-chosen={chosen !== undefined}>
      <Filters filter={filter} catalog={catalog} onSearch={searchFor} />
      <Problem error={error} />
      {data?.current === false && <Notice>{data.unindexed ? t("index-backlog", { count: data.unindexed }) : t(data.indexing ? "index-behind" : "history-behind")}</Notice>}
      <div class="archive-panes">
        <section id="results" aria-label={t("results")} data-for={data && filter.q}>
          {!data && !error && <Loading />}
          {data?.contacts.length === 0 && (
            isFiltered || next
              ? <Empty icon={SearchX} title={t(next ? "no-results-yet" : "no-results")}>{!next && <p>{t("no-results-lead")}</p>}</Empty>
              : <Empty icon={MessagesSquare} title={t("no-contacts")}><p>{t("no-contacts-lead")}</p></Empty>
          )}
          {!!data?.contacts.length && (
            <ul>
              {data.contacts.map((one) => (
                <Result key={one.contact} contact={one} catalog={catalog} href={hrefOf(["conversations", one.contact], filter)} isChosen={one.contact === chosen} />
              ))}
            </ul>
          )}
          <Pager
            previous={cursors.length > 0 && (() => setPaging({ key, cursors: cursors.slice(0, -1) }))}
            next={!!next && (() => setPaging({ key, cursors: [...cursors, next] }))}
          />
        </section>
        {chosen && (
          <Detail key={chosen} id={chosen} catalog={catalog} back={hrefOf(["conversations"], filter)} match={listed?.snippet?.n} customer={listed?.customer_name} />
        )}
        {!chosen && data?.contacts.length !== 0 && (
          <div class="archive-none"><Empty icon={MessagesSquare} title={t("choose-contact")}><p>{t("choose-contact-lead")}</p></Empty></div>
        )}
      </div>
    </div>
  );
}
