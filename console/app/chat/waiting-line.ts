// The waiting line of an overloaded inbox. A proxy answers for it, so a waiting visitor costs the node nothing.

import { anonymous } from "../api/client";
import { inbox } from "./site";
import { saved } from "./state";

/** Without an answer by then, the visitor asks the node itself. */
const ANSWER_MS = 3_000;
const ASK_AGAIN_LEAST_MS = 1_000;
const ASK_AGAIN_MOST_MS = 15_000;

/** Whether there is a line, which has then called this visitor. Rejects with a `HelloFailure` while they must wait. */
export async function checkTurn(): Promise<boolean> {
  const asked = anonymous.GET("/v1/web/waiting_line", { params: { query: { inbox } } }).catch(() => undefined);
  const answer = await Promise.race([asked, new Promise<undefined>((done) => setTimeout(done, ANSWER_MS))]);
  const line = answer?.data?.line;
  if (!line) return false;
  // It is drawn once, and outlasts a reload.
  const place = Number(saved.get("place")) || Math.round(line.now_ms + line.head_start_ms * Math.log(1 - Math.random()));
  saved.set("place", String(place));
  if (place <= line.turn_ms) return true;
  const pauseMs = Math.min(ASK_AGAIN_MOST_MS, Math.max(ASK_AGAIN_LEAST_MS, place - line.turn_ms));
  throw { state: "in-line", after: pauseMs * (0.75 + Math.random() / 2) };
}

export function leaveLine(): void {
  saved.set("place", null);
}
