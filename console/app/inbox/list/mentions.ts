// Mentions: the notes that name this agent, and telling the node of the agent's own notes that name somebody.

import { computed, effect, untracked } from "@preact/signals";
import { ApiError, ok } from "../../api/client";
import { desk } from "../../api/session";
import { toast } from "../../ui/feedback";
import { now } from "../state/clock";
import { agentName } from "../state/people";
import { isLookingAt, selected } from "../state/screen";
import { frames, isOwn } from "../state/store";
import { mentionEntries } from "./entries";
import { filters } from "./filters";
import { t } from "./messages";
import { type Entry, fullId } from "./model";
import { type Loaded, Source } from "./source";

/** The node accepts a note for ten minutes. */
const ANNOUNCE_WITHIN_MS = 9 * 60_000;
/** An older note came with a reload, and its author has been told. */
const FRESH_MS = 15_000;
const RETRY_MS = 3_000;

let last: { version: string; loaded: Loaded } | undefined;

async function read(): Promise<Loaded> {
  // The version covers the mentions, and not the state of their conversations.
  const before = filters.list.peek() === "mentions" ? undefined : last;
  const { version, mentions } = await ok(desk.GET("/v1/desk/mentions", { params: { query: { known: before?.version } } }));
  if (before && !mentions) return before.loaded;
  const entries = mentionEntries(mentions ?? []);
  last = { version, loaded: { entries, total: entries.length, isCut: false } };
  return last.loaded;
}

export const mentionSource = new Source(read);

/** The conversations with a mention that the agent has not read. */
export const unreadMentions = computed(() => new Map(mentionSource.entries.filter(({ mention }) => mention?.unread).map((entry) => [entry.conversation, entry])));

export async function markMentionsRead({ conversation, mention }: Entry): Promise<void> {
  if (!mention) return;
  await ok(desk.PUT("/v1/desk/conversations/{conversation}/mentions/read", { params: { path: { conversation } }, body: { n: mention.n } }));
  mentionSource.refresh(0);
}

/** Returns the function that stops it. */
export function startMentions(): () => void {
  const announced = new Set<string>();
  let isStopped = false;

  async function announce(conversation: string, n: number, at: number): Promise<void> {
    if (isStopped) return;
    try {
      const { seats } = await ok(desk.PUT("/v1/desk/conversations/{conversation}/mentions", { params: { path: { conversation } }, body: { n } }));
      if (seats.length && now() - at < FRESH_MS) toast(t("mention-sent", { names: seats.map((seat) => agentName(seat)).join(", ") }), "good");
    } catch (error) {
      const isRefused = error instanceof ApiError && [400, 401, 403, 404].includes(error.problem.status ?? 0);
      if (isRefused || now() - at > ANNOUNCE_WITHIN_MS) toast(t("mention-failed"), "warn");
      else setTimeout(announce, RETRY_MS, conversation, n, at);
    }
  }

  // A reload brings the notes again. The node ignores a repetition, so a note whose request was lost is announced then.
  const stopAnnouncing = frames.on((frame) => {
    if (frame.type !== "item" || frame.kind !== "whisper" || !isOwn(frame.seat) || !frame.text?.includes("@")) return;
    const key = `${frame.conversation}/${frame.n}`;
    if (announced.has(key) || now() - frame.at > ANNOUNCE_WITHIN_MS) return;
    announced.add(key);
    announce(fullId(frame.conversation), frame.n, frame.at);
  });

  const stopMarking = effect(() => {
    const chat = selected.value;
    const entry = chat && isLookingAt(chat) ? unreadMentions.value.get(fullId(chat.conversation)) : undefined;
    // After a failure it stays unread, and is marked when it is next opened.
    if (entry?.mention && chat && chat.n.value >= entry.mention.n) untracked(() => markMentionsRead(entry).catch(() => undefined));
  });

  return () => {
    isStopped = true;
    last = undefined;
    stopAnnouncing();
    stopMarking();
  };
}
