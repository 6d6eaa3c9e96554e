// A campaign on the desk: a call's script, Dial and Skip, a message's recipient, and the customer's wish not to be contacted again.

import { effect, untracked } from "@preact/signals";
import { Ban, Megaphone, Phone, SkipForward } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { operations } from "../../api/operations";
import { desk, deskGrant } from "../../api/session";
import { useAction, useLoad } from "../../lib/hooks";
import { navigate } from "../../lib/route";
import { visible, visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Failure } from "../../ui/failure";
import { Badge } from "../../ui/feedback";
import { Confirm } from "../../ui/overlay";
import type { Chat } from "../state/chat";
import { hrefOfConversation, intent, isInboxShown, selected, show } from "../state/screen";
import { chats, hasClaim, rememberName } from "../state/store";
import { checkMicrophone } from "./audio";
import { activeCall, callOf, lineOf } from "./lines";
import { t } from "./messages";

const api = operations("campaign-calls/", () => [desk, deskGrant.peek()?.me.tenant]);
const replies = operations("campaign-replies/", () => [desk, deskGrant.peek()?.me.tenant]);

function NotLoaded({ chat, error, retry }: { chat: Chat; error: unknown; retry: () => void }): VNode | null {
  if (!error || !hasClaim(chat)) return null;
  return <div class="phone-campaign"><Failure error={error} /><div><Button small onClick={retry}>{t("retry")}</Button></div></div>;
}

function OptOut({ chat, label, isDone, record }: { chat: Chat; label: string; isDone: boolean; record: () => Promise<void> }): VNode {
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      {isDone
        ? <Badge id="campaign-opted-out" tone="warn">{t("campaign-opted-out")}</Badge>
        : (hasClaim(chat) || chat.isCampaignCall.value) && <Button small id="campaign-opt-out" icon={Ban} onClick={() => setAsking(true)}>{label}</Button>}
      {isAsking && <Confirm title={label} action={label} onClose={() => setAsking(false)} onConfirm={record}><p>{t("campaign-opt-out-text")}</p></Confirm>}
    </>
  );
}

function ReplyBar({ chat }: { chat: Chat }): VNode | null {
  const conversation = chat.conversation.padStart(32, "0");
  const { data: to, error, reload } = useLoad(() => replies.get<Schemas["CampaignRecipient"]>(conversation), [conversation]);
  useEffect(() => rememberName(conversation, to?.name ?? to?.address ?? ""), [to]);
  if (!to) return <NotLoaded chat={chat} error={error} retry={reload} />;
  return (
    <section class="phone-campaign" aria-label={t("campaign-recipient")}>
      <div class="row">
        <Megaphone size={16} aria-hidden />
        <span class="grow"><b><bdi>{visibleName(to.name ?? "")}</bdi></b> <span class="hint">{visibleName(to.address)}</span></span>
        <OptOut chat={chat} label={t("campaign-unsubscribe")} isDone={to.opted_out} record={() => replies.post(`${conversation}/opt-out`).then(reload)} />
      </div>
    </section>
  );
}

function Bar({ chat }: { chat: Chat }): VNode | null {
  const conversation = chat.conversation.padStart(32, "0");
  const loaded = useLoad(() => (hasClaim(chat) ? api.get<Schemas["CampaignCall"]>(conversation) : undefined), []);
  const { busy, error, run } = useAction();
  const [optedOut, setOptedOut] = useState(false);
  const call = loaded.data;
  useEffect(() => rememberName(conversation, call?.name ?? call?.address ?? ""), [call]);
  if (!call) return <NotLoaded chat={chat} error={loaded.error} retry={loaded.reload} />;
  async function dial(): Promise<void> {
    if (lineOf(chat)?.has_phone || (await checkMicrophone(true))) await api.post(`${conversation}/dial`).then(loaded.reload);
  }
  function skip(): Promise<unknown> {
    intent.awaited = chat.claim.peek();
    return api.post(`${conversation}/skip`);
  }
  return (
    <section class="phone-campaign" aria-label={t("campaign")}>
      <div class="row">
        <Megaphone size={16} aria-hidden />
        <span class="grow"><b><bdi>{visibleName(call.campaign)}</bdi></b> <span class="hint">{visibleName(call.address)} · {t("campaign-attempt", { number: call.attempt })}</span></span>
        <OptOut chat={chat} label={t("campaign-opt-out")} isDone={optedOut || call.opted_out} record={() => api.post(`${conversation}/opt-out`).then(() => setOptedOut(true))} />
      </div>
      {call.script && <p class="phone-script" role="note" tabindex={0}><bdi>{visible(call.script)}</bdi></p>}
      {call.can_dial && chat.isServed.value && !callOf(chat) && (
        <div class="row">
          <Button id="campaign-dial" kind="primary" icon={Phone} disabled={busy || optedOut} onClick={() => run(dial)}>{t("campaign-dial")}</Button>
          <Button id="campaign-skip" icon={SkipForward} disabled={busy} onClick={() => run(skip)}>{t("campaign-skip")}</Button>
        </div>
      )}
      <Failure error={error} />
    </section>
  );
}

export function CampaignBar({ chat }: { chat: Chat }): VNode | null {
  if (chat.role.value) return null;
  if (chat.isCampaignCall.value) return <Bar chat={chat} />;
  const isReply = chat.items.value.some((item) => item.kind === "campaign" && !item.erased && !item.expired && !item.isMerged);
  return isReply && hasClaim(chat) ? <ReplyBar chat={chat} /> : null;
}

/** Whether the screen shows only an ended conversation, with which the agent is done. */
function isBetweenCalls(): boolean {
  const chat = selected.peek();
  const isBusy = intent.opening || intent.taking || document.querySelector("dialog[open], :popover-open, :is(input, select, textarea):focus:not(#field)");
  return !isBusy && isInboxShown.peek() && chat?.phase.peek() === "ended" && !chat.hasLeftovers.peek();
}

/**
 * A campaign's call comes without Accept. It replaces an ended conversation on the screen, but never takes the focus; beside any other
 * work it stays in the dock. Runs until the returned function is called.
 */
export function showCampaignCalls(): () => void {
  const seen = new WeakSet<Chat>();
  return effect(() => {
    for (const chat of chats.value.filter((one) => one.isCampaignCall.value && activeCall(one) && !seen.has(one))) {
      seen.add(chat);
      untracked(() => {
        if (!isBetweenCalls()) return;
        show(chat);
        navigate(hrefOfConversation(chat.conversation), "replace");
      });
    }
  });
}
