// The customer's other conversations, and merging the e-mail thread on screen into one of them.

import { History, Merge } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, ok } from "../../api/client";
import { desk } from "../../api/session";
import { Button } from "../../ui/button";
import { channelIcon } from "../../ui/channel";
import { Badge } from "../../ui/feedback";
import { Confirm } from "../../ui/overlay";
import { fullId } from "../list/model";
import { mineRows } from "../list/rows";
import { expectConversation } from "../state/actions";
import type { Chat } from "../state/chat";
import { command } from "../state/outbox";
import { hexSeat } from "../state/people";
import { hasClaim, isOwn } from "../state/store";
import { openHistory } from "./history";
import { t } from "./messages";
import { factsOf, isMail, openingOf, type Past } from "./past";
import { isKeptByMe, type Known } from "./record";
import { Section } from "./section";

const SHOWN_MAX = 5;

const isOpenWithMe = ({ conversation }: Past): boolean =>
  mineRows.value.some((row) => row.conversation === conversation && (row.entry || row.chat?.isServed.value));

/** The agent must serve or keep the other thread, or be able to reopen it. */
function mayMergeInto(chat: Chat, past: Past): boolean {
  if (!chat.isServed.value || chat.role.value || !isMail(past) || past.conversation === fullId(chat.conversation) || past.reason === "merged") return false;
  return chat.items.value.some(({ kind }) => kind === "mail") && (isOpenWithMe(past) || Boolean(past.ended_ms && past.agent && isOwn(hexSeat(past.agent))));
}

async function merge(chat: Chat, into: Past): Promise<void> {
  const refusal = isOpenWithMe(into) ? null : await command("take", { conversation: into.conversation, contact: into.contact }, { quiet: true });
  if (refusal) throw new ApiError(refusal);
  await ok(desk.POST("/v1/desk/threads/{conversation}/merge", { params: { path: { conversation: fullId(chat.conversation) } }, body: { into: into.conversation } }));
}

export function Earlier({ chat, known }: { chat: Chat; known?: Known }): VNode | null {
  const [target, setTarget] = useState<Past>();
  const mayRead = hasClaim(chat) || isKeptByMe(chat);
  const earlier = known?.earlier ?? [];
  // Threads that are still open are the ones to merge into, so they are never cut off.
  const shown = earlier.filter((past, at) => at < SHOWN_MAX || !past.ended_ms);
  function row(past: Past): VNode {
    const Icon = channelIcon(past.call ? "voice" : isMail(past) ? "email" : "web");
    const isNewest = earlier.find(({ conversation }) => conversation === past.conversation) === past;
    return (
      <li key={past.contact}>
        <button type="button" data-earlier={past.contact} onClick={() => openHistory(chat.conversation, "", past)}>
          <Icon size={15} aria-hidden />
          <span class="grow"><span class="ellipsis"><bdi>{openingOf(past)}</bdi></span><small class="hint ellipsis">{factsOf(past)}</small></span>
          {!past.ended_ms && <Badge tone="accent">{t("still-open")}</Badge>}
        </button>
        {isNewest && mayMergeInto(chat, past) && <Button small icon={Merge} data-merge-into={past.conversation} onClick={() => setTarget(past)}>{t("merge-into")}</Button>}
      </li>
    );
  }
  if (!mayRead && !target) return null;
  const confirm = (into: Past): Promise<void> => merge(chat, into).then(() => void setTimeout(expectConversation, 0, into.conversation));
  return (
    <Section id="earlier-conversations" title={t("context-began")}>
      {shown.length > 0 ? <ul class="panel-earlier">{shown.map(row)}</ul> : known && <p class="hint">{t(known.earlier ? "earlier-none" : "earlier-failed")}</p>}
      <Button small kind="quiet" id="customer-history" icon={History} onClick={() => openHistory(chat.conversation)}>{t("history-of")}</Button>
      {target && (
        <Confirm title={t("merge-title")} action={t("merge")} onConfirm={() => confirm(target)} onClose={() => setTarget(undefined)}>
          <p class="notice"><bdi>{openingOf(target)}</bdi><small>{factsOf(target)}</small></p>
          <p>{t("merge-lead")}</p>
        </Confirm>
      )}
    </Section>
  );
}
