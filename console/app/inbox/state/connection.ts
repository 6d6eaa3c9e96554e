// The desk's socket: signing in, resuming, and signing out.

import { batch, effect, signal, untracked } from "@preact/signals";
import type { Problem } from "../../api/client";
import { beforeSignOut, deskGrant, deskStatus, followTenant, refusedToken } from "../../api/session";
import { Link } from "../../lib/link";
import { startAddress } from "./address";
import { applyOrHold, releaseFrames } from "./hold";
import { command, loadOutbox, resend, resetOutbox, transmitWith } from "./outbox";
import { resetPeople } from "./people";
import { receive } from "./receive";
import { startSaving } from "./saved";
import { dialog, dropIntent, selected, startScreen } from "./screen";
import { abouts, attention, catalogue, chats, claimed, hasOpenWork, invitations, isRestored, offers, PLAIN_CATALOGUE, presence, seat } from "./store";
import type { Frame } from "./types";

/** How long signing out waits for the node to take the agent's chats back. */
const SIGN_OUT_MS = 1_800;
const RESUMED_MAX = 64;

/** Whether this tab has the desk. */
export const isConnected = signal(false);
/** Why the node did not let the desk in. */
export const refusal = signal<Problem | null>(null);

let resume: string | null = null;
/** The token of a connection that has not been welcomed yet. */
let presented: string | null = null;
let isLeaving = false;
let stops: (() => void)[] = [];

function hello(): object | null {
  const token = deskGrant.peek()?.token;
  if (!token || !isConnected.peek()) return null;
  presented = token;
  if (!resume) return { type: "sign_in", token };
  const after = Object.fromEntries(claimed.peek().slice(0, RESUMED_MAX).map((chat) => [chat.conversation, chat.n.peek()]));
  return { type: "sign_in", token, resume, after };
}

function onFrame(frame: Frame): void {
  if (frame.type === "error" && followTenant(frame.problem, deskGrant.peek()?.me.tenant)) return link.stop();
  if (frame.type === "welcome") {
    [resume, presented] = [frame.resume, null];
    seat.value = frame.seat;
    link.live();
    resend();
  } else if (frame.type === "replaced") link.finish("replaced");
  else if (frame.type === "error" && presented) refusal.value = frame.problem;
  applyOrHold(frame, receive);
}

function onClosed(code?: number): void {
  releaseFrames();
  // A desk that was never let in: the token is wrong or has ended, unless it was renewed meanwhile.
  if (code !== 1008 || isLeaving || !presented || presented !== deskGrant.peek()?.token) return;
  link.finish("refused");
  // The token is good, in the tenant's own region.
  if (refusal.peek()?.status !== 421) refusedToken.value = presented;
}

const link = new Link<Frame>("../v1/desk/ws", { hello, frame: onFrame, closed: onClosed });
transmitWith((frame) => link.state.peek() === "live" && link.send(frame));

export const linkState = link.state;

function report(): void {
  deskStatus.value = {
    link: linkState.value,
    presence: presence.value,
    name: catalogue.value.agent,
    chats: claimed.value.length,
    waiting: attention.value,
    hasOpenWork: hasOpenWork.value,
  };
}

function retryWithNewToken(): void {
  const token = deskGrant.value?.token;
  if (token && token !== presented && linkState.peek() === "refused") untracked(connect);
}

/** Signs in here. Another tab or computer that has the desk loses it. */
export function connect(): void {
  if (!isConnected.peek()) {
    loadOutbox();
    stops = [startAddress(), startScreen(), startSaving(() => selected.value), effect(report), effect(retryWithNewToken)];
    beforeSignOut.add(signOut);
    isConnected.value = true;
  }
  resume = null;
  isLeaving = false;
  link.stop();
  linkState.value = "connecting";
  link.start();
}

/** Drafts and unsent commands stay in the tab, for when the same agent signs in again. */
export function disconnect(): void {
  releaseFrames();
  for (const stop of stops.splice(0)) stop();
  beforeSignOut.delete(signOut);
  link.stop();
  dropIntent();
  resetPeople();
  deskStatus.value = {};
  batch(() => {
    resetOutbox();
    isConnected.value = isRestored.value = false;
    seat.value = selected.value = dialog.value = refusal.value = null;
    chats.value = [];
    offers.value = [];
    abouts.value = new Map();
    invitations.value = new Map();
    presence.value = "signed_out";
    catalogue.value = PLAIN_CATALOGUE;
    linkState.value = "connecting";
  });
}

async function signOut(): Promise<void> {
  isLeaving = true;
  await Promise.race([command("sign_out", {}, { quiet: true }), new Promise((resolve) => setTimeout(resolve, SIGN_OUT_MS))]);
  disconnect();
}
