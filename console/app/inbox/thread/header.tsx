// The thread's header: who the customer is, whether they are connected, and what the agent can do.

import { signal, useComputed } from "@preact/signals";
import { AlarmClock, ArrowLeft, ArrowRightLeft, Check, EllipsisVertical, PanelRight, Ticket, UserPlus } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { ok } from "../../api/client";
import { desk } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { browserStore } from "../../lib/storage";
import { visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { Button, IconButton } from "../../ui/button";
import { MenuButton } from "../../ui/overlay";
import { VideoButton } from "../../video/desk";
import { endChat } from "../state/actions";
import { advises, type Chat } from "../state/chat";
import { isAsked } from "../state/outbox";
import { absentIn } from "../state/reach";
import { closeDialog, isDetailsOpen, openDetails, openDialog, showList } from "../state/screen";
import { canSnooze } from "../state/status";
import { about, catalogue, knownName, nameOf, placeFacts } from "../state/store";
import { t } from "../state/text";
import { chatCommands } from "./commands";

const PRESENCE_EVERY_MS = 5_000;
const roomForPanel = matchMedia("(min-width: 1180px)");

/** Whether the agent has put the customer panel away on a wide screen. */
export const isPanelFolded = signal(browserStore.get("inbox.panel") === "folded");

function togglePanel(): void {
  if (!roomForPanel.matches) return isDetailsOpen.value ? closeDialog() : openDetails();
  isPanelFolded.value = isDetailsOpen.value || !isPanelFolded.value;
  isDetailsOpen.value = false;
  browserStore.set("inbox.panel", isPanelFolded.value ? "folded" : null);
}

/** Shows nothing for channels that cannot tell, or while the node does not answer. */
function Connected({ conversation }: { conversation: string }): VNode | null {
  const load = (): Promise<{ connected?: boolean | null }> => ok(desk.GET("/v1/desk/conversations/{conversation}/presence", { params: { path: { conversation } } }));
  const { data, error } = useLoad(load, [conversation], PRESENCE_EVERY_MS);
  const connected = error ? null : data?.connected;
  useEffect(() => {
    absentIn.value = connected === false ? conversation : null;
    return () => void (absentIn.value = null);
  }, [conversation, connected]);
  if (typeof connected !== "boolean") return null;
  return <span id="customer-presence" role="status" data-connected={String(connected)}>{t(connected ? "customer-online" : "customer-offline")}</span>;
}

function Actions({ chat }: { chat: Chat }): VNode {
  const [isServed, role] = [chat.isServed.value, chat.role.value];
  const isEnding = useComputed(() => isAsked("end", "claim", chat.claim.value)).value;
  const opener = (id: string, label: string, keys?: string): { id: string; label: string; title: string; onClick(): void } =>
    ({ id, label, title: keys ? `${label} (${keys})` : label, onClick: () => openDialog(id) });
  const items = chatCommands(chat).map((one) => one && { ...one, hint: one.keys });
  const endLabel = t(role ? "leave-chat" : "end");
  // From the right, so that what comes or goes on the left moves nothing.
  return (
    <div class="thread-actions">
      <VideoButton chat={chat} />
      {canSnooze(chat) && <IconButton class="thread-wide" icon={AlarmClock} {...opener("snooze", t("snooze"), "Alt S")} />}
      {isServed && !role && catalogue.value.orders.length > 0 && <IconButton class="thread-wide" icon={Ticket} {...opener("order", t("order-create"))} />}
      {isServed && !role && <IconButton class="thread-wide" icon={UserPlus} {...opener("invite", t("invite-to"), "Alt I")} />}
      {isServed && !role && <IconButton icon={ArrowRightLeft} {...opener("transfer", t("transfer"), "Alt T")} />}
      {isServed && (
        <Button id="end" icon={Check} title={`${endLabel} (Alt E)`} disabled={isEnding} onClick={() => endChat(chat)}><span>{endLabel}</span></Button>
      )}
      <MenuButton id="more" kind="quiet" class="icon" icon={EllipsisVertical} aria-label={t("more")} title={t("more")} placement="bottom-end" items={items} />
      <IconButton id="details" icon={PanelRight} label={t("details")} onClick={togglePanel} />
    </div>
  );
}

export function Header({ chat }: { chat: Chat }): VNode {
  const { queue, channel } = about(chat);
  const [role, parked] = [chat.role.value, chat.parked.value];
  return (
    <div class="thread-header">
      <IconButton id="to-list" icon={ArrowLeft} label={t("back")} onClick={showList} />
      <Avatar name={knownName(chat)} size={36} />
      <div class="grow">
        <h2 id="customer-name"><bdi class="ellipsis">{nameOf(chat)}</bdi></h2>
        <div class="thread-facts ellipsis">
          {role && <span>{t(advises(role) ? "role-advising" : "role-joined")}</span>}
          {placeFacts(queue, visibleName(channel)).map((fact) => <span key={fact}><bdi>{fact}</bdi></span>)}
          {parked && <span>{t(parked === "quiet" ? "parked-quiet" : "parked-interrupted")}</span>}
          {chat.isServed.value && <Connected conversation={chat.conversation} />}
        </div>
      </div>
      <Actions chat={chat} />
    </div>
  );
}
