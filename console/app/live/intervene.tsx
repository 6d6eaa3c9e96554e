// What a supervisor can do to a watched contact: listen, whisper, barge in and reassign.

import { Headphones, Lock, Megaphone } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok } from "../api/client";
import { deskGrant, deskStatus, inTenant, staff, staffGrant, tenant } from "../api/session";
import { submitted, useAction, useFields } from "../lib/hooks";
import { failure, openInbox } from "../shell/access";
import { Button } from "../ui/button";
import { Notice, Problem } from "../ui/feedback";
import { Field } from "../ui/layout";
import { type Agent, AgentField, type LiveView, QueueField, readLive } from "../ui/names";
import { agentOf, commandSeat, type Contact, isKept, stageOf } from "./contact";
import { DeskSignedOut, type Guest, type Role, type SeatPort } from "./guest";
import { t } from "./messages";

/** At three bytes each, as in Chinese, this many characters fit into a message. */
const CHARACTERS_MAX = 1300;
const DESK_OPENS_MS = 10_000;
const AGENTS_CHECKED = 500;

/** The reader's own seat in the tenant on screen. */
export function ownSeat(): string | undefined {
  return [staffGrant.value?.me, deskGrant.value?.me].find((me) => me?.seat && me.tenant === tenant.value)?.seat ?? undefined;
}

export function seatPort(seat: string): SeatPort {
  // Fixed now: the reader may have chosen another tenant by the time the seat leaves.
  const params = { path: inTenant({ seat }) };
  return {
    read: () => ok(staff.GET("/v1/tenants/{tenant}/seats/{seat}", { params })),
    send: (body) => commandSeat(seat, body, params.path),
    hasOwnDesk: () => isDeskOpen(seat, params.path.tenant),
    openDesk,
  };
}

async function openDesk(): Promise<void> {
  await openInbox();
  if (!deskGrant.peek()) throw failure.peek() ?? new DeskSignedOut();
  let stop: (() => void) | undefined;
  await new Promise((resolve) => {
    setTimeout(resolve, DESK_OPENS_MS);
    stop = deskStatus.subscribe(({ link }) => link === "live" && resolve(link));
  });
  stop?.();
}

function isDeskOpen(seat: string, tenantId: string): boolean {
  const me = deskGrant.peek()?.me;
  return me?.seat === seat && String(me.tenant) === tenantId;
}

interface SpeakProps {
  guest: Guest;
  /** Whether a call is in progress. */
  isCall: boolean;
  reload(): Promise<void>;
}

export function Speak({ guest, isCall, reload }: SpeakProps): VNode {
  // One draft for each role, so that an internal message cannot slip to the customer.
  const [drafts, bind, set] = useFields({ whisper: "", barge: "" });
  const { busy, error, run } = useAction();
  const role = guest.claim?.role;
  const act = (work: () => Promise<unknown>): Promise<void> => run(() => work().finally(reload));
  const send = (as: "whisper" | "barge"): unknown => busy || act(() => guest.say(as, drafts[as]).then(() => set({ [as]: "" })));
  const join = (as: Role): unknown => act(() => guest.join(as, isCall));
  return (
    <div class="stack">
      <div class="row">
        {isCall && <Button id="listen" icon={Headphones} aria-pressed={role === "monitor"} disabled={busy} onClick={() => join("monitor")}>{t("join-monitor")}</Button>}
        <Button id="whisper" icon={Lock} aria-pressed={role === "whisper"} disabled={busy} onClick={() => join("whisper")}>{t("join-whisper")}</Button>
        <Button id="barge" icon={Megaphone} aria-pressed={role === "barge"} disabled={busy} onClick={() => join("barge")}>{t("join-barge")}</Button>
        {role && <Button id="leave" kind="quiet" disabled={busy} onClick={() => act(guest.leave)}>{t("leave")}</Button>}
      </div>
      {isCall && <p class="hint">{t(role && !deskGrant.value ? "call-elsewhere" : "call-lead")}</p>}
      {(role === "whisper" || (role === "barge" && !isCall)) && (
        <form class={`watch-speak ${role}`} onSubmit={submitted(() => send(role))}>
          <Field label={t(`speak-${role}`)}><input id="say" required dir="auto" autocomplete="off" maxlength={CHARACTERS_MAX} readonly={busy} {...bind(role)} /></Field>
          <Button kind="primary" type="submit" disabled={busy}>{t("send")}</Button>
        </form>
      )}
      {error instanceof DeskSignedOut ? <Notice>{t("desk-signed-out")} <a href="#/inbox">{t("open-inbox")}</a></Notice> : <Problem error={error} />}
    </div>
  );
}

export function Reassign({ view, contact, reload }: { view: LiveView; contact: Contact; reload(): Promise<void> }): VNode {
  const [{ agent, queue }, bind, set] = useFields({ agent: "", queue: "" });
  const { busy, error, run } = useAction();
  const stage = stageOf(contact);
  const isServed = stage === "in_service";
  const isAsleep = stage === "pending" || stage === "snoozed";
  const [unavailable, setUnavailable] = useState<string>();
  const own = view.queues.find(({ name }) => name === contact.queue);
  // Nobody could be available for a queue that only an AI agent serves, and the router hands its contacts over at once.
  const isAiOnly = !!own?.ai_ready && own.ready === own.ai_ready;
  const mustBeAvailable = isServed && !isAiOnly;
  const usable = (one: Agent): boolean =>
    one.seat !== agentOf(contact) && !(one.ai && isKept(stage)) && (mustBeAvailable ? one.available : isAsleep || one.state !== "signed_out");
  const reassign = (): Promise<void> => run(async () => {
    // The agent may have paused since they were chosen.
    const now = mustBeAvailable && agent ? (await readLive({ queue: own?.name, limit: AGENTS_CHECKED })).agents : [];
    const isGone = now.some((one) => one.seat === agent && !one.available);
    setUnavailable(isGone ? agent : undefined);
    if (isGone) return;
    if (isServed) await commandSeat(contact.seat ?? "", { act: "transfer", claim: contact.offer ?? "", to: agent ? { seat: agent } : { queue } });
    else await commandSeat(agent, { act: "assign", conversation: contact.conversation });
    set({ agent: "", queue: "" });
    await reload();
  });
  const toQueue = isServed && !agent;
  return (
    <form id="reassign" class="stack" aria-label={t("reassign")} onSubmit={submitted(reassign)}>
      <div class="watch-reassign">
        <AgentField field={bind("agent")} empty={t("choose")} usable={usable} queue={own?.name} />
        {toQueue && <QueueField catalog={view} field={bind("queue")} empty={t("choose")} />}
        <Button type="submit" disabled={busy || !(agent || (toQueue && queue))}>{t("reassign")}</Button>
      </div>
      {isAsleep && <p class="hint">{t("reassign-kept")}</p>}
      {isServed && (agent || queue) && <p class="hint">{t(!agent ? "reassign-queue" : isAiOnly ? "reassign-from-ai" : "reassign-served")}</p>}
      {unavailable === agent && <Notice>{t("reassign-unavailable")}</Notice>}
      <Problem error={error} />
    </form>
  );
}
