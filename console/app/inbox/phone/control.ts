// Commands for a call, and what only its node knows: the outside party, and whether a SIP phone is muted.

import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { ApiError, ok, type Schemas } from "../../api/client";
import { desk } from "../../api/session";
import { toast } from "../../ui/feedback";
import type { Chat } from "../state/chat";
import type { Call } from "./call";
import { callOf } from "./lines";
import { reason, t } from "./messages";

export type CallCommand = Schemas["DeskCallCommand"];
type CallState = Partial<Awaited<ReturnType<typeof readCall>>>;

const RETRY_MS = 2_000;
const STATES_MAX = 8;

/** By call. `turn` keeps a slow answer from replacing a newer one. */
const states = signal<ReadonlyMap<string | undefined, CallState & { turn: number }>>(new Map());
let turns = 0;

export const stateOf = (call: Call): CallState => states.value.get(call.id) ?? {};

async function remember<State extends CallState>(chat: Chat, request: Promise<State>): Promise<State> {
  const [turn, id] = [++turns, callOf(chat)?.id];
  const state = await request;
  if (turn > (states.peek().get(id)?.turn ?? 0)) states.value = new Map([...states.peek(), [id, { ...state, turn }] as const].slice(-STATES_MAX));
  return state;
}

const pathOf = ({ conversation }: Pick<Chat, "conversation">) => ({ params: { path: { conversation } } });

/** Also has the TURN servers, with fresh credentials. */
export const readCall = (chat: Chat) => ok(desk.GET("/v1/desk/calls/{conversation}", pathOf(chat)));

export const send = (to: Pick<Chat, "conversation">, body: CallCommand) => ok(desk.POST("/v1/desk/calls/{conversation}", { ...pathOf(to), body }));

export const post = (chat: Chat, body: CallCommand): Promise<{ sdp?: string }> => remember(chat, send(chat, body));

/** Why a number was not dialled. The line's dial list and the do-not-call list refuse with the same type of problem. */
export function dialReason(error: unknown): string {
  if (!(error instanceof ApiError && error.slug === "refused-by-rule")) return reason(error);
  return t(error.problem.detail?.includes("do-not-call") ? "dial-listed" : "dial-refused");
}

/** Whether the node took it. If not, the agent is told. */
export const control = (chat: Chat, body: CallCommand): Promise<boolean> =>
  post(chat, body).then(() => true, (error: unknown) => (toast(t("failed", { why: (body.action === "dial" ? dialReason : reason)(error) }), "bad"), false));

/** Reads the state again after each of the call's events. */
export function useCallState(chat: Chat): void {
  useEffect(() => {
    let isWanted = true;
    const read = (): unknown => isWanted && remember(chat, readCall(chat)).catch(() => setTimeout(read, RETRY_MS));
    read();
    return () => void (isWanted = false);
  }, [chat.items.value.findLast((item) => item.kind === "call")?.n]);
}
