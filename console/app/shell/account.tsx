// The account menu, and the question before leaving open work behind.

import { signal } from "@preact/signals";
import { ArrowLeftRight, KeyRound, Languages, LogOut, Monitor, Moon, Sun, Tv } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { base } from "../api/client";
import { deskGrant, deskStatus, may, staffGrant, switchAddress, tenant, wantsSignOut } from "../api/session";
import { language, toggleLanguage } from "../lib/language";
import { visibleName } from "../lib/text";
import { chooseTheme, theme } from "../lib/theme";
import { Avatar } from "../ui/avatar";
import { Button } from "../ui/button";
import { Dialog, Popover } from "../ui/overlay";
import { agentName, hasInbox, hasWorkElsewhere, hasWorkHere, me, signOut } from "./access";
import { t } from "./messages";
import { tenantLabel } from "./tenants";

const THEMES = [["light", Sun], ["dark", Moon], ["system", Monitor]] as const;

/** The new tab is given a copy of this one's sign-in, so no token is in the address. */
export function wallLink(): { href: string; target: string; rel: string } {
  const query = new URLSearchParams(location.search);
  if ((me.value?.tenants.length ?? 0) > 1) query.set("tenant", String(tenant.value));
  return { href: `${base}wall/${query.size ? `?${query}` : ""}`, target: "_blank", rel: "opener" };
}

export const askToSignOut = (): unknown => (wantsSignOut.value = true);

/** The step of the sign-in page that somebody wants to go to. */
export const leavingFor = signal<"switch" | "change" | null>(null);

function personName(): string {
  const holder = staffGrant.value?.me;
  return visibleName(agentName.value || (holder?.login ?? holder?.name.replace(/^oidc:/, "")) || t("role-agent"));
}

function AccountMenu({ close }: { close(): void }): VNode {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => void Promise.resolve().then(() => box.current?.focus()), []);
  const leave = (step: "switch" | "change") => (): void => {
    close();
    leavingFor.value = step;
  };
  const roles = [staffGrant.value?.me.role, hasInbox.value && "agent"].flatMap((role) => (role ? t(`role-${role}`) : []));
  return (
    <div class="account" role="dialog" aria-label={t("account")} tabindex={-1} ref={box}>
      <div class="account-person" id="me">
        <Avatar name={personName()} size={40} />
        <div class="grow">
          <strong class="ellipsis"><bdi>{personName()}</bdi></strong>
          <span class="hint">{roles.join(" · ")}</span>
          <bdi class="hint ellipsis">{tenantLabel.value}</bdi>
        </div>
      </div>
      <div class="account-themes" role="group" aria-label={t("theme")}>
        {THEMES.map(([name, icon]) => (
          <Button key={name} small kind="quiet" icon={icon} data-theme-choice={name} aria-pressed={theme.value === name} onClick={() => chooseTheme(name)}>
            {t(`theme-${name}`)}
          </Button>
        ))}
      </div>
      <button type="button" id="account-language" lang={language.value === "zh" ? "en" : "zh-CN"} onClick={toggleLanguage}>
        <Languages size={16} aria-hidden />{t("language")}
      </button>
      {may("read_figures") && <a {...wallLink()} onClick={close}><Tv size={16} aria-hidden />{t("wallboard")}</a>}
      {switchAddress.value && <button type="button" id="switch" onClick={leave("switch")}><ArrowLeftRight size={16} aria-hidden />{t("switch")}</button>}
      {me.value?.login && <button type="button" id="change-password" onClick={leave("change")}><KeyRound size={16} aria-hidden />{t("change-password")}</button>}
      <button type="button" id="account-sign-out" onClick={() => (close(), askToSignOut())}><LogOut size={16} aria-hidden />{t("sign-out")}</button>
    </div>
  );
}

export function Account(): VNode {
  const [anchor, setAnchor] = useState<Element | null>(null);
  const close = (): void => setAnchor(null);
  const { link, presence } = deskStatus.value;
  return (
    <>
      <button
        type="button" id="account" class="rail-account" aria-label={t("account")} title={personName()} aria-haspopup="dialog" aria-expanded={!!anchor}
        onClick={(event) => setAnchor(anchor ? null : event.currentTarget)}
      >
        <Avatar name={personName()} size={34} />
        {deskGrant.value && <span class="rail-presence" data-is={link === "live" ? presence : undefined} />}
      </button>
      {anchor && <Popover anchor={anchor} placement={innerWidth > 700 ? "right-end" : "top-end"} onClose={close}><AccountMenu close={close} /></Popover>}
    </>
  );
}

/** Mounted once somebody wants to sign out, switch or change their password. It asks only if that would cost open work. */
export function LeaveQuestion(): VNode | null {
  const [{ step, isHere, mustAsk }] = useState(() => {
    const [to, here] = [leavingFor.peek() ?? "out", hasWorkHere.peek()];
    // Another tab finishes its work before it follows a switch.
    return { step: to, isHere: here, mustAsk: here || (to !== "switch" && hasWorkElsewhere()) };
  });
  function stay(): void {
    wantsSignOut.value = false;
    leavingFor.value = null;
  }
  function leave(): void {
    stay();
    if (step === "out") signOut();
    else location.assign(`${base}sign-in/${location.search}#${step}`);
  }
  useLayoutEffect(() => void (mustAsk || leave()), []);
  if (!mustAsk) return null;
  return (
    <Dialog title={t(`leave-${step}`)} onClose={stay}>
      {!isHere && <p><strong>{t("leave-elsewhere")}</strong></p>}
      <p>{t(step === "out" ? "leave-lead" : "leave-page-lead")}</p>
      <div class="row actions">
        <Button autofocus id="stay" onClick={stay}>{t(step === "out" ? "leave-stay" : "cancel")}</Button>
        <Button kind="danger" id="leave" onClick={leave}>{t(step === "out" ? "sign-out" : "leave-anyway")}</Button>
      </div>
    </Dialog>
  );
}
