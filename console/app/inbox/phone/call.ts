// A conversation's last call, as its items tell it.

import type { Item } from "../../transcript/item";

export interface Call {
  id: string;
  number?: string;
  name?: string;
  /** The role of a colleague who has joined it: `consult` or `conference`. */
  colleague?: string;
  hasEnded: boolean;
  isHeld: boolean;
  /** Whether the recording is paused. */
  isPaused: boolean;
  isRinging: boolean;
  /** A customer who calls from a chat in progress must not open the agent's microphone. */
  awaitsAnswer: boolean;
  /** Log time. */
  since: number;
}

const starts = (item: Item): boolean => item.kind === "call" && (item.event === "started" || item.event === "dialled");

export function lastCall(conversation: string, items: Item[], isOwn: (seat?: string) => boolean): Call | undefined {
  const at = items.findLastIndex(starts);
  if (at < 0) return undefined;
  const [start, ...later] = items.slice(at);
  const last = (...events: string[]): Item | undefined => later.findLast((item) => item.kind === "call" && events.includes(item.event ?? ""));
  const hasLeft = (guest: Item): boolean => later.some((item) => item.n > guest.n && (item.kind === "transferred" || (item.kind === "gone" && item.seat === guest.seat)));
  const [number, name] = (start.text ?? "").split("\n");
  return {
    id: `${conversation}/${start.n}`,
    number,
    name,
    colleague: later.findLast((item) => item.kind === "joined" && ["consult", "conference"].includes(item.role ?? "") && !hasLeft(item))?.role,
    hasEnded: Boolean(last("ended")),
    isHeld: last("held", "resumed")?.event === "held",
    isPaused: last("recording_paused", "recording_started")?.event === "recording_paused",
    isRinging: Boolean(start.seat) && !last("answered"),
    awaitsAnswer: !start.seat && !later.some((item) => ["assigned", "joined"].includes(item.kind) && isOwn(item.seat)),
    since: (last("answered") ?? later.findLast((item) => item.kind === "assigned") ?? start).at,
  };
}
