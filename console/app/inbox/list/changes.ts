// Changes to one row or many. A conversation without a claim is resumed or picked first, so they go one after the other.

import { effect, signal } from "@preact/signals";
import { ApiError, ok, type Problem } from "../../api/client";
import { staff } from "../../api/session";
import { freshId } from "../../lib/text";
import { toast } from "../../ui/feedback";
import { putTags, withTags } from "../panel/tagging";
import { closeAs, type CloseReason, endChat, pick, pickProblem, snooze, take, wrapUp } from "../state/actions";
import type { Chat } from "../state/chat";
import { command } from "../state/outbox";
import { chatOf } from "../state/store";
import { whyText } from "../state/text";
import { deskTenant, leadMay } from "./access";
import { tick } from "./filters";
import { t } from "./messages";
import { isOwed, type Row, statusOf } from "./model";
import { readKept } from "./reads";
import { refreshLists, sources } from "./sources";
import { summarise } from "./summary";

type Answer = Promise<Problem | null>;

export interface Change {
  fits(row: Row): boolean;
  apply(row: Row): Answer;
}

const FRAME_MS = 5_000;
/** So many refusals in a row have one cause, such as no free capacity. */
const REFUSALS_MAX = 3;

/** The running change. */
export const progress = signal<{ done: number; of: number; stop(): void } | null>(null);

const isServed = ({ chat }: Row): boolean => Boolean(chat?.isServed.value);
/** A call is ended from its own controls, and a colleague's contact by the colleague. */
const isOwnChat = (row: Row): boolean => isServed(row) && !row.chat?.role.value && !isOnCall(row.chat);
export const isKept = (row: Row): boolean => Boolean(row.entry?.isMine) && ["pending", "snoozed", "reserved"].includes(statusOf(row));
const isWaiting = (row: Row): boolean => statusOf(row) === "waiting";
const isClaimable = (row: Row): boolean => isOwnChat(row) || isKept(row);

function isOnCall(chat?: Chat): boolean {
  return (chat?.items.value.findLast(({ event }) => event === "started" || event === "dialled" || event === "ended")?.event ?? "ended") !== "ended";
}

/** A command's answer may come before the frame that it causes. */
function until<T>(find: () => T | undefined | false): Promise<T | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(finish, FRAME_MS);
    const stop = effect(() => {
      const value = find();
      if (value) queueMicrotask(() => finish(value));
    });
    function finish(value?: T): void {
      clearTimeout(timer);
      stop();
      resolve(value);
    }
  });
}

async function withClaim(row: Row, act: (chat: Chat, isFresh: boolean) => Answer): Answer {
  const served = (): Chat | undefined => [chatOf(row.conversation)].find((chat) => chat?.isServed.value);
  const held = served();
  const listed = sources.mine.entries.find(({ conversation }) => conversation === row.conversation);
  const wasAsleep = row.entry?.status === "pending" || row.entry?.status === "snoozed";
  // It has woken since the row was chosen, so it may hold a message that the agent has not seen.
  if (held ? wasAsleep || held !== row.chat : wasAsleep && listed?.status === "reserved") return { type: "unfit" };
  if (held) return act(held, false);
  const { conversation, entry } = row;
  const refusal = await command(entry?.isMine ? "take" : "pick", entry?.isMine ? { conversation, contact: entry.contact } : { conversation }, { quiet: true });
  const chat = refusal ? undefined : await until(served);
  return chat ? act(chat, true) : (refusal ?? { type: "claim-gone" });
}

/** For a claim that was only taken for this command. Its items are still arriving, and are no news. */
const onClaim = (chat: Chat, type: string, fields: object = {}): Answer => command(type, { claim: chat.claim.peek(), ...fields }, { quiet: true });

async function settleWrapUp(chat: Chat, code: string): Answer {
  await until(() => !chat.isServed.value);
  wrapUp(chat, code);
  return (await until(() => chat.phase.value === "ended")) ? null : { type: "other" };
}

const asProblem = (pending: Promise<unknown>): Answer => pending.then(() => null, (error) => (error instanceof ApiError ? error.problem : { type: "other" }));

async function addTags(row: Row, added: string[]): Promise<void> {
  let summary = summarise(row.chat?.isServed.peek() ? row.chat.items.peek() : []);
  // The request replaces all tags, so none of the conversation may be left unread.
  while (!row.chat?.isServed.peek()) {
    const items = await readKept(row.conversation, summary.n);
    if (!items.length) break;
    summary = summarise(items, summary);
  }
  const tags = withTags(summary.tags, added);
  if (typeof tags === "string") throw new ApiError({ type: tags === "many" ? "limit-reached" : "too-long" });
  await putTags(row.conversation, tags);
}

export const changes = {
  pick: { fits: isWaiting, apply: (row) => pick(row, true).then((problem) => problem && pickProblem(problem)) } satisfies Change,
  resume: { fits: isKept, apply: ({ conversation, entry }) => take({ conversation, contact: entry?.contact ?? "" }) } satisfies Change,
  reopen: {
    fits: ({ entry }) => entry?.status === "ended" && Boolean(entry.isMine),
    apply: ({ conversation, entry }) => take({ conversation, contact: entry?.contact ?? "" }),
  } satisfies Change,
  /** Without a duration, until the customer writes. */
  snooze: (forMs?: number): Change => ({
    fits: (row) => (isKept(row) || (isOwnChat(row) && Boolean(row.entry?.isMine))) && (!!forMs || !isOwed(row)),
    apply: (row) => withClaim(row, (chat, isFresh) => (isFresh ? onClaim(chat, "snooze", forMs ? { for_ms: Math.round(forMs) } : {}) : snooze(chat, forMs))),
  }),
  end: (code: string): Change => ({
    fits: (row) => isClaimable(row) || statusOf(row) === "wrap-up",
    apply: (row) => row.chat?.phase.peek() === "wrap-up"
      ? settleWrapUp(row.chat, code)
      : withClaim(row, async (chat, isFresh) => (await (isFresh ? onClaim(chat, "end") : endChat(chat))) ?? settleWrapUp(chat, code)),
  }),
  close: (reason: CloseReason): Change => ({
    fits: (row) => isClaimable(row) || isWaiting(row),
    apply: (row) => withClaim(row, (chat, isFresh) => (isFresh ? onClaim(chat, "close", { reason }) : closeAs(chat, reason))),
  }),
  transfer: (queue: string): Change => ({
    fits: isClaimable,
    apply: (row) => withClaim(row, (chat) => onClaim(chat, "transfer", { to: { queue } })),
  }),
  tag: (tags: string[]): Change => ({ fits: (row) => isServed(row) || isKept(row), apply: (row) => asProblem(addTags(row, tags)) }),
  /** `seat` is decimal. */
  assign: (seat: string): Change => ({
    fits: (row) => leadMay("act_at_any_seat") && ["waiting", "reserved", "pending", "snoozed"].includes(statusOf(row)),
    apply: ({ conversation }) => asProblem(ok(staff.POST("/v1/tenants/{tenant}/seats/{seat}/commands", {
      params: { path: { ...deskTenant(), seat }, header: { "Idempotency-Key": freshId() } },
      body: { act: "assign", conversation },
    }))),
  }),
};

/** Rows that were changed lose their tick. The others keep it, and the agent is told why. */
export async function applyChange(change: Change, rows: Row[]): Promise<void> {
  if (progress.peek()) return void toast(t("change-running"), "warn");
  const fitting = rows.filter(change.fits);
  let [done, refusals, isStopped] = [0, 0, false];
  let problem: Problem | undefined;
  const stop = (): unknown => (isStopped = true);
  for (const [at, row] of fitting.entries()) {
    if (isStopped || refusals >= REFUSALS_MAX) break;
    progress.value = { done: at, of: fitting.length, stop };
    const refusal = await change.apply(row);
    problem = refusal ?? problem;
    refusals = refusal ? refusals + 1 : 0;
    if (refusal) continue;
    done += 1;
    tick([row.key], false);
  }
  progress.value = null;
  refreshLists();
  if (done === rows.length) toast(t("changed", { count: done }), "good");
  else toast(`${t("changed-some", { done, count: rows.length })} ${problem ? whyText(problem.type) : isStopped ? "" : t("changed-unfit")}`, "warn");
}
