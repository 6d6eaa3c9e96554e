// The workforce pages: their navigation and who sees which, as a section of the workplace or alone in `tidegate planner`.

import { Languages, Lock, Moon, Sun } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { toggleLanguage } from "../lib/language";
import { route } from "../lib/route";
import { chooseTheme, isDark } from "../lib/theme";
import { LeaveDialog } from "../settings/form/guard";
import { Boundary } from "../shell/boundary";
import { IconButton } from "../ui/button";
import { Empty, Toasts } from "../ui/feedback";
import { pages as adherence, ownPages as ownAdherence } from "./adherence/pages";
import { pages as agents } from "./agents/pages";
import { can, isLocal } from "./api";
import { pages as day } from "./day/pages";
import { pages as forecast } from "./forecast/pages";
import { shared } from "./messages";
import { GROUPS, href, type WorkforcePage } from "./registry";
import { pages as schedule } from "./schedule/pages";
import "./workforce.css";

const PAGES = GROUPS.flatMap((group) => [...day, ...adherence, ...agents, ...ownAdherence, ...forecast, ...schedule].filter((page) => page.group === group));

function Tools(): VNode {
  const other = isDark.value ? "light" : "dark";
  return (
    <div class="workforce-tools">
      <IconButton id="language" icon={Languages} label={shared("language")} onClick={toggleLanguage} />
      <IconButton id="theme" icon={isDark.value ? Sun : Moon} label={shared(`theme-${other}`)} onClick={() => chooseTheme(other)} />
    </div>
  );
}

function Navigation({ pages, current }: { pages: WorkforcePage[]; current: string }): VNode {
  const list = useRef<HTMLElement>(null);
  const title = shared(isLocal ? "planner" : "workforce");
  useLayoutEffect(() => list.current?.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" }), [current]);
  return (
    <nav class="settings-nav" ref={list} aria-label={title}>
      <strong>{title}</strong>
      {GROUPS.filter((group) => pages.some((page) => page.group === group)).map((group) => (
        <div key={group} role="group" aria-label={shared(`group-${group}`)}>
          <span aria-hidden>{shared(`group-${group}`)}</span>
          {pages.filter((page) => page.group === group).map(({ id, icon: Icon, label }) => (
            <a key={id} href={href(id)} data-tab={id} aria-current={id === current ? "page" : undefined}><Icon size={16} aria-hidden />{label()}</a>
          ))}
        </div>
      ))}
      {isLocal && <Tools />}
    </nav>
  );
}

export default function Workforce(): VNode {
  const [id, ...parts] = route.value.parts.filter(Boolean);
  const pages = PAGES.filter((page) => can(page.who) && !(isLocal && page.needsNode));
  const page: WorkforcePage | undefined = pages.find((one) => one.id === id) ?? pages[0];
  const content = useRef<HTMLDivElement>(null);
  const title = isLocal && `${page?.label()} · ${shared("planner")} · ${shared("product")}`;
  useLayoutEffect(() => content.current?.scrollTo(0, 0), [id, parts[0]]);
  useLayoutEffect(() => void (title && (document.title = title)), [title]);
  if (!page) return <div class="shell-middle"><Empty icon={Lock} title={shared("failure-403")} /></div>;
  return (
    <div class="settings workforce" data-workforce={page.id}>
      {pages.length > 1 && <Navigation pages={pages} current={page.id} />}
      <div class="settings-content" ref={content} role={isLocal ? "main" : undefined}>
        <Boundary key={page.id}><page.view parts={page.id === id ? parts : []} /></Boundary>
      </div>
      <LeaveDialog />
      {isLocal && <Toasts />}
    </div>
  );
}
