// What a conversation's items say about its video.

import type { Item } from "../transcript/item";

export type Side = "customer" | "agent";

export interface OpenVideo {
  /** The number of the request's item. */
  n: number;
  by?: string;
  isAccepted: boolean;
}

const CHANGES_OF_AGENT = ["queued", "assigned", "transferred", "pending", "ended"];

/** The last request, unless it is over. Consent holds for one agent, and a voice call takes the place of video. */
export function openVideo(items: Item[]): OpenVideo | undefined {
  const at = items.findLastIndex((item) => item.kind === "video" && item.event === "requested");
  if (at < 0) return undefined;
  const [{ n, by }, ...later] = items.slice(at);
  const ends = ({ kind, event, video }: Item): boolean =>
    CHANGES_OF_AGENT.includes(kind) || (kind === "call" && event === "started") || (video === n && event !== "accepted");
  return later.some(ends) ? undefined : { n, by, isAccepted: later.some((item) => item.video === n) };
}
