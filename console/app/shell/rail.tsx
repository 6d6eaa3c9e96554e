// The navigation: a rail at the side, or a bar at the bottom of a phone.

import { computed } from "@preact/signals";
import { Languages, LogOut, Tv } from "lucide-preact";
import type { VNode } from "preact";
import { deskGrant, deskStatus, may } from "../api/session";
import { approvalsWaiting } from "../approvals/waiting";
import { toggleLanguage } from "../lib/language";
import { hrefOf } from "../lib/route";
import { IconButton } from "../ui/button";
import { Account, askToSignOut, wallLink } from "./account";
import { t } from "./messages";
import { allowedSections, section } from "./sections";
import { TenantPicker } from "./tenants";

export const waiting = computed(() => (deskGrant.value && deskStatus.value.waiting) || 0);

const Count = ({ n }: { n: number }): VNode | null => (n > 0 ? <span class="rail-count">{n > 99 ? "99+" : n}</span> : null);

function skipToContent(): void {
  const main = document.querySelector<HTMLElement>(".shell-section") ?? document.querySelector("main");
  main?.setAttribute("tabindex", "-1");
  main?.focus();
}

export function Rail(): VNode {
  return (
    <header class="rail">
      <button type="button" class="shell-skip button" onClick={skipToContent}>{t("skip")}</button>
      <TenantPicker />
      <div class="rail-sections" role="navigation" aria-label={t("sections")}>
        {allowedSections.value.map((one) => (
          <a key={one.name} href={hrefOf([one.name])} data-section={one.name} aria-current={one === section.value ? "page" : undefined}>
            <span class="rail-icon"><one.icon size={20} aria-hidden /></span>
            <span class="rail-label">{t(`section-${one.name}`)}</span>
            {one.name === "inbox" && <Count n={waiting.value} />}
            {one.name === "approvals" && <Count n={approvalsWaiting.value} />}
          </a>
        ))}
      </div>
      <div class="rail-tools">
        {may("read_figures") && (
          <a id="open-wall" class="button quiet icon" title={t("wallboard")} aria-label={t("wallboard")} {...wallLink()}><Tv size={16} aria-hidden /></a>
        )}
        <IconButton id="language" icon={Languages} label={t("language")} onClick={toggleLanguage} />
        <IconButton id="sign-out" icon={LogOut} label={t("sign-out")} onClick={askToSignOut} />
      </div>
      <Account />
    </header>
  );
}
