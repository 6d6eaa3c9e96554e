// The workplace: the navigation, and the section that the address names.

import { computed, useSignalEffect } from "@preact/signals";
import { Languages, Link2Off, Lock, PlugZap } from "lucide-preact";
import type { FunctionComponent, VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { ApiError, base } from "../api/client";
import { deskGrant, deskStatus, tenant, wantsSignOut } from "../api/session";
import Approvals from "../approvals";
import { approvalsWaiting, followApprovals } from "../approvals/waiting";
import Conversations from "../conversations";
import Customers from "../customers";
import Inbox from "../inbox";
import { toggleLanguage } from "../lib/language";
import { hrefOf, navigate, route } from "../lib/route";
import Live from "../live";
import Peak from "../peak";
import Reports from "../reports";
import { Settings } from "./settings";
import Training from "../training";
import { Button } from "../ui/button";
import { Empty, Loading, Problem, Toasts } from "../ui/feedback";
import { failure, hasInbox, inboxElsewhere, isSwitchPending, me, openInbox, stage, startAccess } from "./access";
import { LeaveQuestion, leavingFor } from "./account";
import { Boundary } from "./boundary";
import { Campaigns } from "./campaigns";
import { useShellCommands } from "./commands";
import { t } from "./messages";
import { InboxElsewhere, TakeConversations } from "./own-seat";
import { Rail, waiting } from "./rail";
import { allowedSections, home, section } from "./sections";
import { followTenants, tenantLabel } from "./tenants";
import { Workforce } from "./workforce";
import "./shell.css";

const VIEWS: Record<string, FunctionComponent> = {
  live: Live, approvals: Approvals, peak: Peak, reports: Reports, campaigns: Campaigns, workforce: Workforce,
  training: Training, conversations: Conversations, customers: Customers, settings: Settings,
};

// Computed, so that a renewed token or a new message does not redraw the section.
const hasDesk = computed(() => deskGrant.value !== null);
const link = computed(() => deskStatus.value.link);
const presence = computed(() => deskStatus.value.presence);
const chats = computed(() => deskStatus.value.chats);
const isSignedIn = computed(() => me.value !== undefined);
const shown = computed(() => allowedSections.value.find((one) => one === section.value)?.name);

function Refused(): VNode {
  return (
    <div class="shell-middle" id="refused" role="alert">
      <Empty icon={Lock} title={t("refused")}>
        {home.value && <a class="button" href={hrefOf([home.value.name])}>{t("go-to", { section: t(`section-${home.value.name}`) })}</a>}
      </Empty>
    </div>
  );
}

function OpeningInbox(): VNode {
  // After a failure, the person decides whether to try again.
  useLayoutEffect(() => void (failure.peek() || openInbox()), []);
  if (!failure.value) return <div class="shell-middle"><Loading /></div>;
  return (
    <div class="shell-middle" id="inbox-closed">
      <Empty icon={PlugZap} title={t("inbox-closed")}>
        {failure.value instanceof ApiError && <Problem error={failure.value} />}
        <Button kind="primary" onClick={() => openInbox()}>{t("retry")}</Button>
      </Empty>
    </div>
  );
}

function Sections(): VNode {
  const scroller = useRef<HTMLDivElement>(null);
  const [name, elsewhere] = [shown.value, inboxElsewhere.value];
  const isInbox = name === "inbox" && elsewhere === undefined;
  const View = VIEWS[name ?? ""];
  useLayoutEffect(() => scroller.current?.scrollTo(0, 0), [name]);
  useShellCommands();
  // The inbox reads its part of the address, so the address must name it.
  useSignalEffect(() => void (shown.value === "inbox" && route.value.section !== "inbox" && !location.hash.startsWith("#token=") && navigate(hrefOf(["inbox"]), "replace")));
  return (
    <main class="shell-main" data-link={link} data-presence={presence} data-chats={chats}>
      {isSwitchPending.value && (
        <div class="notice warn row" id="switch-pending" role="status">
          <span class="grow">{t("switch-pending")}</span>
          <Button small onClick={() => location.reload()}>{t("switch-now")}</Button>
        </div>
      )}
      {hasDesk.value && <Boundary isShown={isInbox}><Inbox isActive={isInbox} /></Boundary>}
      {!(isInbox && hasDesk.value) && (
        <div class="shell-section" ref={scroller} tabindex={-1}>
          {isInbox && (hasInbox.value ? <OpeningInbox /> : <TakeConversations key={tenant.value} />)}
          {name === "inbox" && elsewhere !== undefined && <InboxElsewhere id={elsewhere} />}
          {View && <Boundary key={`${name} ${tenant.value}`}><View /></Boundary>}
          {!name && <Refused />}
        </div>
      )}
    </main>
  );
}

function BadLink(): VNode {
  return (
    <main class="shell-middle" data-link="refused">
      <h1 class="unseen">{t("product")}</h1>
      <Empty icon={Link2Off} title={t("bad-link")}>
        <p role="alert">{t("bad-link-lead")}</p>
        <a class="button primary" id="sign-in" href={`${base}sign-in/${location.search}`}>{t("sign-in")}</a>
        <Button id="language" kind="quiet" small icon={Languages} onClick={toggleLanguage}>{t("language")}</Button>
      </Empty>
    </main>
  );
}

export default function Workplace(): VNode {
  useLayoutEffect(() => {
    followTenants();
    followApprovals();
    startAccess();
  }, []);
  useSignalEffect(() => {
    const parts = [section.value && t(`section-${section.value.name}`), tenantLabel.value, t("product")];
    const count = waiting.value + approvalsWaiting.value;
    document.title = (count ? `(${count}) ` : "") + parts.filter(Boolean).join(" · ");
  });
  if (stage.value === "bad-link") return <BadLink />;
  if (!isSignedIn.value) {
    return <div class="shell-middle">{stage.value === "opening" && failure.value ? <Problem error={failure.value} /> : <Loading />}</div>;
  }
  return (
    <div class="shell" inert={stage.value === "leaving"}>
      <Rail />
      <Sections />
      {(wantsSignOut.value || leavingFor.value) && <LeaveQuestion />}
      <Toasts />
    </div>
  );
}
