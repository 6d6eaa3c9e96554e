// The Settings section: its navigation, and which role sees which page.

import { Ellipsis } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { may, staffGrant } from "../api/session";
import { useLoad } from "../lib/hooks";
import { hrefOf, route } from "../lib/route";
import { Notice } from "../ui/feedback";
import { Page } from "../ui/layout";
import { checklist } from "./checklist";
import { LeaveDialog } from "./form/guard";
import { t } from "./form/messages";
import { GROUPS, type SettingsPage } from "./form/registry";
import { listResources } from "./resources/api";
import { pages as resources } from "./resources/pages";
import { pages as routing } from "./routing/pages";
import { pages as system } from "./system/pages";
import { pages as team } from "./team/pages";
import "./settings.css";

const PAGES = GROUPS.flatMap((group) => [checklist, ...resources, ...team, ...routing, ...system].filter((page) => page.group === group));

const readKinds = async (): Promise<string[]> => (may("read_webhooks") ? (await listResources()).map(({ kind }) => kind) : []);

function Navigation({ pages: all, current }: { pages: SettingsPage[]; current: string }): VNode {
  const list = useRef<HTMLElement>(null);
  const { data: kinds = [] } = useLoad(readKinds, []);
  const [isMoreOpen, setMoreOpen] = useState(false);
  const pages = all.filter(({ id, usedWith }) => isMoreOpen || id === current || (usedWith?.some((kind) => kinds.includes(kind)) ?? true));
  useLayoutEffect(() => list.current?.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" }), [current]);
  return (
    <nav class="settings-nav" ref={list} aria-label={t("settings")}>
      <strong>{t("settings")}</strong>
      {GROUPS.filter((group) => pages.some((page) => page.group === group)).map((group) => (
        <div key={group} role="group" aria-label={group === "start" ? undefined : t(`group-${group}`)}>
          {group !== "start" && <span aria-hidden>{t(`group-${group}`)}</span>}
          {pages.filter((page) => page.group === group).map(({ id, icon: Icon, label }) => (
            <a key={id} href={hrefOf(["settings", id])} data-tab={id} aria-current={id === current ? "page" : undefined}><Icon size={16} aria-hidden />{label()}</a>
          ))}
        </div>
      ))}
      {pages.length < all.length && <button type="button" id="more-settings" onClick={() => setMoreOpen(true)}><Ellipsis size={16} aria-hidden />{t("more")}</button>}
    </nav>
  );
}

function Kept({ page }: { page: SettingsPage }): VNode | null {
  if (!page.kept || staffGrant.value?.me.tenant !== null) return null;
  // A demonstration has no configuration file.
  const [about, text] = document.getElementById("demonstration") ? [t("demonstration"), t("kept-demonstration")] : [t("kept"), page.kept()];
  return <details class="kept settings-note hint"><summary>{about}</summary><p>{text}</p></details>;
}

export default function Settings(): VNode {
  const [id, ...parts] = route.value.parts.filter(Boolean);
  const pages = PAGES.filter((page) => may(page.read) && (!page.everyTenant || staffGrant.value?.me.tenant === null));
  const page = pages.find((one) => one.id === id) ?? pages[0];
  const content = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => content.current?.scrollTo(0, 0), [id, parts.join("/")]);
  if (!page) return <Page title={t("settings")}><p>{t("nothing-allowed")}</p></Page>;
  const writable = !!page.write && may(page.write);
  return (
    <div class="settings" data-settings={page.id}>
      <Navigation pages={pages} current={page.id} />
      <div class="settings-content" ref={content}>
        <div key={page.id} class="settings-column">
          {page.write && !writable && <div class="settings-read-only"><Notice tone="plain" id="read-only">{t("read-only")}</Notice></div>}
          <page.view writable={writable} parts={page.id === id ? parts : []} />
          <Kept page={page} />
        </div>
      </div>
      <LeaveDialog />
    </div>
  );
}
