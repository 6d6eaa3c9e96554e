// The agent's bar: presence, offers and tools. Its height never changes, so an offer neither covers nor moves the work.

import { Coffee, Command, History, Keyboard, WifiOff } from "lucide-preact";
import type { VNode } from "preact";
import { isPracticeFrame } from "../../lib/storage";
import { visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { Button, IconButton } from "../../ui/button";
import { NewMailButton } from "../mail";
import { NotifyButton } from "../notify-controls";
import { openHistory } from "../panel/history";
import { DevicesButton, DialButton, wasAudioLate } from "../phone";
import { goReady } from "../state/actions";
import { linkState } from "../state/connection";
import { openDialog } from "../state/screen";
import { catalogue, isAway, isRestored, offers, pauseReason, presence } from "../state/store";
import { labelOf, t } from "../state/text";
import { NextBreak } from "./next-break";
import { Offers } from "./offers";
import "./bar.css";

function presenceText(): string {
  if (!isRestored.value) return t("state-connecting");
  if (isAway.value) return t("presence-away");
  const code = presence.value === "paused" && pauseReason.value;
  if (!code) return t(presence.value === "signed_out" ? "presence-offline" : `presence-${presence.value}`);
  const reason = labelOf(catalogue.value.pause.find((one) => one.code === code) ?? { code }, "pause");
  return reason === t("presence-paused") ? reason : `${t("presence-paused")}: ${reason}`;
}

function Presence(): VNode {
  const name = visibleName(catalogue.value.agent);
  const state = isAway.value ? "away" : presence.value;
  return (
    <div class="desk-agent" data-state={state}>
      <span class="desk-face"><Avatar name={name} size={34} /></span>
      <div class="grow">
        <b class="brand ellipsis">{name}</b>
        <div class="ellipsis" role="status"><span class="pill presence" data-state={state}>{presenceText()}</span></div>
      </div>
      {state !== "ready" && <Button id="ready" kind="primary" small title={`${t("go-ready")} (Alt R)`} onClick={goReady}>{t("go-ready")}</Button>}
      <Button id="pause" small icon={Coffee} title={`${t("pause")} (Alt P)`} onClick={() => openDialog("pause")}>
        <span class={state === "ready" ? "desk-wide" : "unseen"}>{t("pause")}</span>
      </Button>
    </div>
  );
}

/** What stands where the offers do. */
function Middle(): VNode {
  const state = linkState.value;
  const isCut = ["reconnecting", "offline", "stale"].includes(state);
  const isMissed = presence.value === "not_responding" && !offers.value.length;
  return (
    <div class="desk-middle">
      <Offers />
      {isCut && <p class="banner desk-alert" data-state={state} role="alert"><WifiOff size={16} aria-hidden /><span>{t(`banner-${state}`)}</span></p>}
      {!isCut && isMissed && <p class="desk-alert" role="alert"><span>{t(wasAudioLate.value ? "audio-late" : "not-responding")}</span></p>}
      <NextBreak />
    </div>
  );
}

export function Bar({ isActive }: { isActive: boolean }): VNode {
  const isBusy = offers.value.length > 0 || !["live", "connecting"].includes(linkState.value);
  return (
    <div class="desk-bar" data-busy={isBusy ? "" : undefined}>
      {isPracticeFrame ? <b class="desk-agent">{t("practice-desk")}</b> : <Presence />}
      <Middle />
      <div class="desk-tools">
        {isActive && <DialButton />}
        {isActive && <NewMailButton />}
        {isActive && (
          <div class="desk-tools desk-extra">
            <Button id="history" kind="quiet" class="icon" icon={History} title={`${t("history")} (Alt H)`} onClick={() => openHistory()}>
              <span class="unseen">{t("history")}</span>
            </Button>
            <DevicesButton />
            {!isPracticeFrame && <NotifyButton />}
            <IconButton id="help" icon={Keyboard} label={t("help")} title={`${t("help")} (F1)`} onClick={() => openDialog("help")} />
          </div>
        )}
        <IconButton id="palette" icon={Command} label={t("palette")} title={`${t("palette")} (Ctrl K)`} onClick={() => openDialog("palette")} />
      </div>
    </div>
  );
}
