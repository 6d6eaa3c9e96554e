// A conversation as a supervisor reads it: the customer, the messages and what the review found.

import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { useLoad } from "../lib/hooks";
import { visibleName } from "../lib/text";
import type { Profile } from "../transcript/item";
import { richText } from "../transcript/links";
import { fromRow } from "../transcript/rows";
import { findingText } from "../transcript/sentences";
import { StaffTranscript as Transcript } from "../transcript/staff";
import { Badge } from "../ui/feedback";
import { agentName, queueName, useCatalog } from "../ui/names";
import { t } from "./messages";
import { holderAt, readTenures, type Tenure } from "./tenures";
import "./transcript.css";

type Row = Schemas["TranscriptRow"];

export const profileOf = (items: Row[]): Profile | undefined => items.findLast((row) => row.item === "profile")?.profile as Profile | undefined;

/** Names and values. Those without a value are left out. */
export function Facts({ id, facts }: { id?: string; facts: [name: string, value: VNode | string | false | null | undefined][] }): VNode {
  return <dl class="contact-facts" id={id}>{facts.map(([name, value]) => value && <div><dt><bdi>{name}</bdi></dt><dd><bdi>{value}</bdi></dd></div>)}</dl>;
}

/** The customer's name and attributes, and the last contact's tags, which are those that reports count. */
export function CustomerFacts({ items }: { items: Row[] }): VNode {
  const profile = profileOf(items);
  const tags = items.findLast((row) => row.item === "tags" || row.item === "began")?.tags ?? [];
  return (
    <Facts
      id="customer"
      facts={[
        [t("customer"), visibleName(profile?.name)],
        [t("email"), visibleName(profile?.email)],
        ...Object.entries(profile?.attributes ?? {}).map(([name, value]): [string, string] => [visibleName(name), visibleName(value)]),
        [t("tags"), tags.length > 0 && <span class="contact-tags">{tags.map((tag) => <Badge><bdi>{visibleName(tag)}</bdi></Badge>)}</span>],
      ]}
    />
  );
}

/** Names the agent of each item: the one who had the seat at that time. */
function useAuthors(items: Row[]): (seat: string, atMs: number) => string {
  const seats = [...new Set(items.flatMap(({ seat }) => seat ?? []))];
  const arrivals = items.filter(({ item }) => item === "assigned" || item === "joined").length;
  const read = async (seat: string): Promise<[string, Tenure[]]> => [seat, await readTenures(seat).catch(() => [])];
  const { data } = useLoad(async () => new Map(await Promise.all(seats.map(read))), [seats.join(), arrivals]);
  const known = useRef(data);
  known.current = data ?? known.current;
  return (seat, atMs) => (known.current?.has(seat) ? agentName(holderAt(known.current.get(seat), atMs), seat) : "…");
}

interface TranscriptProps {
  conversation: string;
  items: Row[];
  /** Keeps the newest item in sight. */
  follows?: boolean;
  /** The message that a search found. */
  match?: number;
}

export function StaffTranscript({ conversation, items, follows, match }: TranscriptProps): VNode {
  const [catalog, author] = [useCatalog(), useAuthors(items)];
  const converted = useMemo(() => items.map(fromRow), [items, items.length]);
  const fetchFile = ({ file }: { file: string }): Promise<Blob> =>
    ok(staff.GET("/v1/tenants/{tenant}/conversations/{conversation}/files/{file}", { params: { path: inTenant({ conversation, file }) }, parseAs: "blob" }));
  return (
    <Transcript
      key={conversation} id="transcript" items={converted} match={match} opensAt={follows ? "end" : "start"}
      agentName={author} queueName={(queue) => queueName(catalog, queue)} fetchFile={fetchFile} filesOnRequest
    />
  );
}

/** What the live review found, with the messages that are its evidence. */
export function Findings({ items }: { items: Row[] }): VNode | null {
  const findings = items.filter((row) => row.item === "flagged");
  if (findings.length === 0) return null;
  const quotes = (row: Row): string[] => (row.messages ?? []).flatMap((n) => items.find((one) => one.n === n)?.text ?? []);
  return (
    <section>
      <h3>{t("findings")}</h3>
      <ul id="findings" class="contact-findings">
        {findings.map((row) => (
          <li key={row.n} class={`notice ${row.severity === "critical" || row.severity === "major" ? "bad" : "warn"}`}>
            {findingText(fromRow(row))}
            {quotes(row).map((text) => <blockquote dir="auto">{richText(text)}</blockquote>)}
          </li>
        ))}
      </ul>
    </section>
  );
}
