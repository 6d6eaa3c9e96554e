// The ways without a WebSocket: server-sent events or long polls down, and posts up.

import { base, type Problem, type Schemas } from "../api/client";
import type { Item } from "../transcript/item";
import type { Availability } from "./availability";
import type { Command } from "./outbox";
import { type OpenedSession, session, web } from "./session";
import { newest, type QueuePosition } from "./state";

export type Frame =
  | ({ type: "session" } & OpenedSession)
  | { type: "welcome"; n?: number }
  | ({ type: "availability" } & Availability)
  | { type: "agent"; seat: string; name: string }
  | { type: "typing"; seat: string }
  | ({ type: "item" } & Item)
  | ({ type: "standing" } & QueuePosition)
  | { type: "ack"; client_msg_id: string; n: number }
  | { type: "busy"; client_msg_id?: string; retry_after_ms: number }
  | { type: "error"; client_msg_id?: string; problem: Problem };

/** A proxy that buffers responses never lets a stream open. */
const OPEN_WITHIN_MS = 8_000;
const POLL_S = 20;
const RETRY_MS = 1_000;

/** Resolves when the stream has ended, with whether it ever opened. */
function stream(take: (frame: Frame) => void, signal: AbortSignal): Promise<boolean> {
  return new Promise((done) => {
    const events = new EventSource(`${base}v1/web/events?${new URLSearchParams({ token: session.token ?? "", after: `${newest.peek()}` })}`);
    let hasOpened = false;
    function end(): void {
      clearTimeout(timer);
      events.close();
      done(hasOpened);
    }
    const timer = setTimeout(end, OPEN_WITHIN_MS);
    events.onopen = () => {
      hasOpened = true;
      clearTimeout(timer);
      take({ type: "welcome" });
    };
    for (const name of ["item", "frame"]) events.addEventListener(name, (event) => take(JSON.parse(event.data)));
    for (const name of ["error", "close"]) events.addEventListener(name, end);
    signal.addEventListener("abort", end);
  });
}

async function poll(take: (frame: Frame) => void, signal: AbortSignal): Promise<void> {
  for (let isFirst = true; ; isFirst = false) {
    const query = { after: newest.peek(), wait_s: isFirst ? 0 : POLL_S };
    const { data, error } = await web.GET("/v1/web/transcript", { params: { query }, signal });
    if (!data) return take({ type: "error", problem: { ...error } });
    if (isFirst) take({ type: "welcome" });
    const { items, standing } = data as unknown as { items: Item[]; standing?: QueuePosition | null };
    for (const item of items) take({ ...item, type: "item" });
    if (standing) take({ ...standing, type: "standing" });
  }
}

/** Hands over frames as a socket would, and resolves when the connection is lost. */
export async function listen(take: (frame: Frame) => void, signal: AbortSignal): Promise<void> {
  if (!(await stream(take, signal))) await poll(take, signal).catch(() => {});
}

/** Posts a command, and gives the frame with which a socket would have answered. */
export async function post({ id, path, body }: Command): Promise<Frame> {
  // Every command's route takes its frame's fields and answers alike.
  const route = `/v1/web/${path === "message" ? "messages" : path}` as "/v1/web/leave";
  const fields: Schemas["WebLeave"] = { client_msg_id: id, ...body };
  const { data, error, response } = await web.POST(route, { body: fields }).catch(() => ({ data: undefined, error: undefined, response: undefined }));
  if (data) return { type: "ack", client_msg_id: id, n: data.n };
  const problem: Problem = { status: response?.status, ...error };
  if (response && response.status < 500 && ![401, 429].includes(response.status)) return { type: "error", client_msg_id: id, problem };
  return { type: "busy", client_msg_id: response && id, retry_after_ms: Number(problem.retry_after_ms) || RETRY_MS };
}
