// The scrolling transcript of the desk, the console and the customer's chat. Long ones are drawn from their end, a page at a time.

import { ArrowDown } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Button, IconButton } from "../ui/button";
import { Entries, type EntriesProps, firstUnread, OutgoingMessage } from "./entries";
import type { Outgoing } from "./item";
import { shared } from "./messages";
import { ScrollKeeper } from "./scroll";

const PAGE = 200;

export interface TranscriptProps extends EntriesProps {
  label: string;
  /** The class of the reader's own messages. */
  ownClass: string;
  id?: string;
  outgoing?: Outgoing[];
  /** Who is typing, as a sentence. */
  typing?: string;
  match?: number;
  opensAt?: "start" | "end";
  before?: ComponentChildren;
  after?: ComponentChildren;
  onEarlier?(): void;
}

export function Transcript(props: TranscriptProps): VNode {
  const { entries, outgoing = [], match, opensAt = "end", unreadAfter, onEarlier } = props;
  const list = useRef<HTMLOListElement>(null);
  const keeper = useRef<ScrollKeeper | null>(null);
  const handled = useRef<{ match?: number; unreadAfter?: number; outgoing: Set<string> }>({ outgoing: new Set(outgoing.map(({ id }) => id)) }).current;
  const [shown, setShown] = useState(opensAt === "start" ? Infinity : PAGE);
  const [isAtEnd, setAtEnd] = useState(true);

  useLayoutEffect(() => {
    if (list.current) keeper.current = new ScrollKeeper(list.current, opensAt === "end", setAtEnd);
    return () => keeper.current?.stop();
  }, []);

  useLayoutEffect(() => {
    const scroll = keeper.current;
    function reveal(selector: string): boolean {
      const row = list.current?.querySelector<HTMLElement>(selector);
      return !!row && !!scroll?.reveal(row);
    }
    if (handled.match !== match && reveal(`.match, :scope > [data-n="${match}"]`)) handled.match = match;
    // A reader who has scrolled up is not pulled away.
    if (handled.unreadAfter !== unreadAfter && (!scroll?.isFollowing || reveal(":scope > [data-unread]"))) handled.unreadAfter = unreadAfter;
    if (outgoing.some(({ id }) => !handled.outgoing.has(id))) scroll?.toEnd();
    handled.outgoing = new Set(outgoing.map(({ id }) => id));
  });

  const matchAt = entries.findIndex((entry) => (entry.type === "message" ? entry.isMatch : entry.item.n === match));
  const from = Math.min(Math.max(0, entries.length - shown), ...[matchAt, firstUnread(entries, unreadAfter)].filter((at) => at >= 0));
  function showEarlier(): void {
    setShown(from ? entries.length - from + PAGE : Infinity);
    if (!from) onEarlier?.();
  }
  return (
    <ol ref={list} id={props.id} class="transcript transcript-list log" aria-label={props.label} aria-live="polite" tabindex={0}>
      {props.before}
      {(from > 0 || onEarlier) && <li class="transcript-event"><Button small data-earlier onClick={showEarlier}>{shared("earlier")}</Button></li>}
      <Entries entries={entries.slice(from)} fetchFile={props.fetchFile} filesOnRequest={props.filesOnRequest} unreadAfter={unreadAfter} />
      {outgoing.map((message) => <OutgoingMessage key={message.id} message={message} ownClass={props.ownClass} />)}
      {props.typing && <li class="transcript-typing typing"><span aria-hidden><i /><i /><i /></span>{props.typing}</li>}
      {props.after}
      {!isAtEnd && (
        <li class="transcript-latest" aria-live="off">
          <IconButton kind="plain" icon={ArrowDown} label={shared("latest")} onClick={() => (list.current?.focus(), keeper.current?.toEnd())} />
        </li>
      )}
    </ol>
  );
}
