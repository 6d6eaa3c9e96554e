// The rows of a transcript: messages in groups, events, date lines and the unread line.

import { CircleAlert, Lock, type LucideIcon } from "lucide-preact";
import { type ComponentChildren, Fragment, type VNode } from "preact";
import { useMemo } from "preact/hooks";
import { date, dateTime, hourMinute, isoDay } from "../lib/dates";
import { visible } from "../lib/text";
import { Avatar } from "../ui/avatar";
import { FileView } from "./file";
import { type FetchFile, type Item, keyOf, type Outgoing } from "./item";
import { richText } from "./links";
import { markdown } from "./markdown";
import { shared } from "./messages";
import "./transcript.css";

interface Base {
  item: Item;
  /** Its `data-item` attribute. */
  rowKind?: string;
}

export interface MessageEntry extends Base {
  type: "message";
  author: string;
  /** On the reader's side. */
  isOutgoing: boolean;
  class: string;
  text?: string;
  isMarkdown?: boolean;
  /** Stands under the text. */
  extra?: ComponentChildren;
  avatar?: { name?: string; icon?: LucideIcon };
  isNote?: boolean;
  /** What kind of message it is, such as "Internal note". */
  label?: string;
  /** A warning beside the author. */
  flag?: string;
  isMatch?: boolean;
  /** Its delivery. */
  status?: string;
  hasFailed?: boolean;
}

interface EventEntry extends Base {
  type: "event";
  text: string;
  tone?: "warn" | "bad";
  hasTime?: boolean;
  extra?: ComponentChildren;
}

interface CustomEntry extends Base {
  type: "custom";
  /** A whole `li`. */
  node: VNode;
  isIncoming?: boolean;
}

/** How one item looks to its reader. */
export type Entry = MessageEntry | EventEntry | CustomEntry;

export interface EntriesProps {
  entries: Entry[];
  fetchFile: FetchFile;
  filesOnRequest?: boolean;
  unreadAfter?: number;
}

/** One line stands for a run of items that cannot be read. */
export const unavailableEntry = (item: Item, previous?: Item): Entry[] =>
  previous?.unavailable ? [] : [{ type: "event", item, text: shared("messages-unavailable"), tone: "warn" }];

const GROUP_MS = 5 * 60_000;

const classes = (...names: unknown[]): string => names.filter(Boolean).join(" ");
const Time = ({ at }: { at: number }): VNode => <time dateTime={new Date(at).toISOString()} title={dateTime(at)}>{hourMinute(at)}</time>;

function dayText(at: number): string {
  const daysAgo = [0, 1].find((days) => isoDay(Date.now(), days) === isoDay(at));
  return daysAgo === undefined ? date(at) : shared(daysAgo ? "yesterday" : "today");
}

/** Whether a message stands under the name and time of the one before it. */
function continues(before: Entry | undefined, entry: MessageEntry): boolean {
  if (before?.type !== "message" || entry.flag || Math.abs(entry.item.at - before.item.at) > GROUP_MS) return false;
  return before.author === entry.author && before.label === entry.label && before.item.seat === entry.item.seat && before.isOutgoing === entry.isOutgoing;
}

/** The place of the first incoming message after a number, or -1. */
export function firstUnread(entries: Entry[], after = Infinity): number {
  const isIncoming = (entry: Entry): boolean | undefined => (entry.type === "message" ? !entry.isOutgoing : entry.type === "custom" && entry.isIncoming);
  return entries.findIndex((entry) => entry.item.n > after && !entry.item.isMerged && isIncoming(entry));
}

function Message({ entry, isGrouped, fetchFile, filesOnRequest }: Omit<EntriesProps, "entries"> & { entry: MessageEntry; isGrouped: boolean }): VNode {
  const { item, avatar, isNote } = entry;
  const { file } = item;
  const text = useMemo(() => (entry.isMarkdown ? markdown(entry.text) : richText(entry.text)), [entry.isMarkdown, entry.text]);
  return (
    <li
      class={classes("transcript-message", entry.class, entry.isMatch && "match")}
      data-n={item.n} data-kind={item.kind} data-item={entry.rowKind} data-match={entry.isMatch || undefined}
      data-side={entry.isOutgoing ? "end" : "start"} data-grouped={isGrouped || undefined} data-note={isNote || undefined}
    >
      {avatar && <Avatar {...avatar} size={28} />}
      <div class="transcript-body">
        <span class={isGrouped ? "who by unseen" : "who by transcript-author"}>
          <bdi>{entry.author}</bdi>{" "}
          {entry.label && <span class="transcript-label">{isNote && <Lock size={11} aria-hidden />}{entry.label}</span>}{" "}
          {entry.flag && <span class="transcript-label" data-tone="bad">{entry.flag}</span>}{" "}
          <Time at={item.at} />
        </span>
        {item.erased && <p class="transcript-bubble erased">{shared(item.expired ? "expired" : "erased")}</p>}
        {!item.erased && (entry.text || !file) && <p class="transcript-bubble" title={isGrouped ? dateTime(item.at) : undefined}><bdi>{text}</bdi></p>}
        {!item.erased && file && <FileView key={file.file} file={file} load={() => fetchFile(file, item)} onRequest={filesOnRequest} />}
        {entry.extra}
        {entry.status && <Status hasFailed={entry.hasFailed}>{entry.status}</Status>}
      </div>
    </li>
  );
}

const Status = ({ hasFailed, children }: { hasFailed?: boolean; children: ComponentChildren }): VNode => (
  <small class="transcript-status status" data-tone={hasFailed ? "bad" : undefined}>{hasFailed && <CircleAlert size={13} aria-hidden />}{children}</small>
);

function Event({ entry: { item, text, tone, hasTime, extra, rowKind } }: { entry: EventEntry }): VNode {
  return (
    <li class="transcript-event event" data-n={item.n} data-kind={item.kind} data-item={rowKind} data-event={item.event} data-tone={tone}>
      <span>{text}{hasTime && <> <Time at={item.at} /></>}</span>
      {extra}
    </li>
  );
}

export function Entries({ entries, unreadAfter, ...files }: EntriesProps): VNode {
  const unreadAt = firstUnread(entries, unreadAfter);
  const days = entries.map((entry) => new Date(entry.item.at).toDateString());
  function row(entry: Entry, at: number): VNode {
    const isNewDay = days[at] !== days[at - 1];
    return (
      <Fragment key={keyOf(entry.item)}>
        {isNewDay && <li class="transcript-line" data-day>{dayText(entry.item.at)}</li>}
        {at === unreadAt && <li class="transcript-line" data-unread>{shared("unread")}</li>}
        {entry.type === "message" && <Message entry={entry} isGrouped={!isNewDay && at !== unreadAt && continues(entries[at - 1], entry)} {...files} />}
        {entry.type === "event" && <Event entry={entry} />}
        {entry.type === "custom" && entry.node}
      </Fragment>
    );
  }
  return <>{entries.map(row)}</>;
}

export function OutgoingMessage({ message, ownClass }: { message: Outgoing; ownClass: string }): VNode {
  const { state, retry, discard } = message;
  const hasFailed = state === "failed";
  return (
    <li class={classes("transcript-message", ownClass, hasFailed ? "unsent" : "pending")} data-side="end" data-outgoing={state} data-note={message.isNote || undefined}>
      <div class="transcript-body">
        <p class="transcript-bubble"><bdi>{visible(message.text)}</bdi></p>
        <Status hasFailed={hasFailed}>
          {message.status ?? shared(hasFailed ? "unsent" : "sending")}
          {hasFailed && retry && <button type="button" data-retry onClick={retry}>{shared("retry")}</button>}
          {hasFailed && discard && <button type="button" data-discard onClick={discard}>{shared("discard")}</button>}
        </Status>
      </div>
    </li>
  );
}
