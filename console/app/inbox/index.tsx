// The inbox: the agent's bar, the list, the thread and the customer panel. In other sections only the bar stays.

import { useComputed } from "@preact/signals";
import { MonitorSmartphone } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { Button } from "../ui/button";
import { Empty } from "../ui/feedback";
import { VideoBar } from "../video/desk";
import { ignoreStrayDrops } from "./compose/tray";
import { ListPane } from "./list";
import { awaitingCount } from "./list/sources";
import { MailOverlays } from "./mail";
import { startNotifications } from "./notify";
import { CustomerPanel } from "./panel";
import { HistoryDialog } from "./panel/history";
import { DiallingBanner, MicrophoneBanner, Phone } from "./phone";
import { registerCommands } from "./state/commands";
import { connect, disconnect, linkState, refusal } from "./state/connection";
import { isDetailsOpen, isInboxShown, phonePane, selected } from "./state/screen";
import { reserved } from "./state/store";
import { t, whyText } from "./state/text";
import { Bar } from "./thread/bar";
import { guardClicks } from "./thread/clicks";
import { deskCommands } from "./thread/commands";
import { Dialogs } from "./thread/dialogs";
import { isPanelFolded } from "./thread/header";
import { bindKeys } from "./thread/keys";
import { Thread, Welcome } from "./thread/thread";
import "./thread/layout.css";

function Columns(): VNode {
  const chat = selected.value;
  const panel = !chat ? "none" : isDetailsOpen.value ? "open" : isPanelFolded.value ? "none" : "beside";
  return (
    <div class="desk-columns" data-pane={chat ? phonePane.value : "list"} data-panel={panel}>
      <div class="desk-list"><ListPane /></div>
      <div class="desk-thread">{chat ? <Thread key={chat.id} chat={chat} /> : <Welcome />}</div>
      <div class="desk-panel">{chat && <CustomerPanel key={chat.id} chat={chat} />}</div>
    </div>
  );
}

function Gone({ state }: { state: string }): VNode {
  return (
    <Empty icon={MonitorSmartphone} title={t(`state-${state}`)}>
      <p>{state === "replaced" ? t("replaced") : whyText(refusal.value?.type)}</p>
      <Button id="back" kind="primary" onClick={connect}>{t(state === "replaced" ? "replaced-back" : "retry")}</Button>
    </Empty>
  );
}

export default function Inbox({ isActive }: { isActive: boolean }): VNode {
  useLayoutEffect(() => void (isInboxShown.value = isActive), [isActive]);
  useLayoutEffect(() => {
    const stopCounting = awaitingCount.subscribe((count) => (reserved.value = count));
    const stops = [registerCommands(deskCommands, "first"), bindKeys(), guardClicks(), ignoreStrayDrops(), startNotifications(), stopCounting, disconnect];
    connect();
    return () => stops.forEach((stop) => stop());
  }, []);
  const gone = useComputed(() => ["replaced", "refused"].find((state) => state === linkState.value)).value;
  // Each part has a place of its own. If they shared one, its siblings would be moved and the text field would lose the focus.
  return (
    <>
      <div class="desk" data-active={isActive ? "" : undefined}>
        {isActive && <div class="unseen" role="heading" aria-level={1}>{t("inbox")}</div>}
        {!gone && <Bar isActive={isActive} />}
        {!gone && <VideoBar />}
        {isActive && !gone && <MicrophoneBanner />}
        {!gone && <DiallingBanner />}
        {isActive && (gone ? <Gone state={gone} /> : <Columns />)}
      </div>
      <div class="desk-overlays">
        {!gone && <Dialogs />}
        <HistoryDialog />
        <MailOverlays />
        {!gone && <Phone />}
      </div>
    </>
  );
}
