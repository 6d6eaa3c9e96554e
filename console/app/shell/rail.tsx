// The navigation: a rail at the side, or a bar at the bottom of a phone.

import { computed, signal, useSignalEffect } from "@preact/signals";
import { Ellipsis, Languages, LogOut, Tv } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { deskGrant, deskStatus, may } from "../api/session";
import { approvalsWaiting } from "../approvals/waiting";
import { toggleLanguage } from "../lib/language";
import { hrefOf, navigate } from "../lib/route";
import { IconButton } from "../ui/button";
import { Menu } from "../ui/overlay";
import { Account, askToSignOut, wallLink } from "./account";
import { t } from "./messages";
import { place, placesIn } from "./placement";
import { allowedSections, isUsed, noteUse, type Section, section } from "./sections";
import { TenantPicker } from "./tenants";

export const waiting = computed(() => (deskGrant.value && deskStatus.value.waiting) || 0);

const places = signal(placesIn(innerWidth, innerHeight));
addEventListener("resize", () => (places.value = placesIn(innerWidth, innerHeight)));

const countOf = ({ name }: Section): number => ({ inbox: waiting.value, approvals: approvalsWaiting.value })[name] ?? 0;

const Count = ({ n }: { n: number }): VNode | null => (n > 0 ? <span class="rail-count">{n > 99 ? "99+" : n}</span> : null);

function skipToContent(): void {
  const main = document.querySelector<HTMLElement>(".shell-section") ?? document.querySelector("main");
  main?.setAttribute("tabindex", "-1");
  main?.focus();
}

function More({ sections }: { sections: Section[] }): VNode {
  const [anchor, setAnchor] = useState<Element | null>(null);
  const items = sections.map(({ name, icon }) => ({ id: `section-${name}`, label: t(`section-${name}`), icon, run: () => navigate(hrefOf([name])) }));
  return (
    <>
      <button type="button" id="more-sections" class="rail-entry" aria-haspopup="menu" aria-expanded={!!anchor} onClick={(event) => setAnchor(anchor ? null : event.currentTarget)}>
        <span class="rail-icon"><Ellipsis size={20} aria-hidden /></span>
        <span class="rail-label">{t("more")}</span>
      </button>
      {anchor && <Menu anchor={anchor} items={items} placement={innerWidth > 700 ? "right-end" : "top-end"} onClose={() => setAnchor(null)} />}
    </>
  );
}

export function Rail(): VNode {
  useSignalEffect(() => void (section.value?.isOptional && noteUse(section.value)));
  const all = allowedSections.value.map((one) => ({ ...one, isUsed: isUsed(one), mustShow: one === section.value || countOf(one) > 0 }));
  const { shown, more } = place(all, places.value);
  return (
    <header class="rail">
      <button type="button" class="shell-skip button" onClick={skipToContent}>{t("skip")}</button>
      <TenantPicker />
      <div class="rail-sections" role="navigation" aria-label={t("sections")}>
        {shown.map((one) => (
          <a key={one.name} class="rail-entry" href={hrefOf([one.name])} data-section={one.name} aria-current={one.name === section.value?.name ? "page" : undefined}>
            <span class="rail-icon"><one.icon size={20} aria-hidden /></span>
            <span class="rail-label">{t(`section-${one.name}`)}</span>
            <Count n={countOf(one)} />
          </a>
        ))}
        {more.length > 0 && <More sections={more} />}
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
