// The wallboard: a contact centre at a glance, from five metres. It only reads.

import { Maximize, Moon, Sun } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { clock } from "../lib/dates";
import { submitted, useFields } from "../lib/hooks";
import { toggleLanguage } from "../lib/language";
import { chooseTheme, isDark } from "../lib/theme";
import { Button, IconButton } from "../ui/button";
import { Field } from "../ui/layout";
import { t } from "./messages";
import { Agents, Headlines, Queues, Waiting } from "./panels";
import { forgetToken, link, openWith, silentSeconds, start, view } from "./stream";
import { STATUS_GRADES, statusOf, type WallView } from "./view";
import "./wall.css";

const Language = (): VNode => <Button kind="quiet" id="language" onClick={toggleLanguage}>{t("language")}</Button>;

function TokenForm(): VNode {
  const [{ token }, bind] = useFields({ token: "" });
  return (
    <main class="wall-entry" data-link={link.value}>
      <form class="card stack" onSubmit={submitted(() => openWith(token.trim()))}>
        <h1>{t("title")}</h1>
        <p class={link.value === "refused" ? "notice bad" : "hint"} role="status">{t(`link-${link.value}`)}</p>
        <Field label={t("token")}><input type="password" required autocomplete="off" {...bind("token")} /></Field>
        <div class="row">
          <Button kind="primary" type="submit">{t("open")}</Button>
          <a class="grow" href="../sign-in/?next=wall/" onClick={forgetToken}>{t("sign-in")}</a>
          <Language />
        </div>
      </form>
    </main>
  );
}

function toggleFullScreen(): void {
  // The browser may refuse; the board then stays as it is.
  (document.fullscreenElement ? document.exitFullscreen() : document.documentElement.requestFullscreen()).catch(() => {});
}

function Board({ view }: { view: WallView }): VNode {
  const silent = view.silent_shards?.join(", ");
  const status = link.value === "live" && !silent ? statusOf(view) : "unknown";
  return (
    <main class="wall" data-link={link.value} data-status={status}>
      <header>
        <h1>{t("title")}</h1>
        <strong class="wall-status" data-grade={STATUS_GRADES[status]} role="status">{t(`status-${status}`)}</strong>
        {silent && <span class="wall-soft" role="status">{t("silent-shards", { shards: silent })}</span>}
        <span class="grow" />
        {(view.speed ?? 1) > 1 && <span class="wall-soft">{t("speed", { speed: view.speed ?? 1 })}</span>}
        <span class="wall-link">{t(`link-${link.value}`, { seconds: silentSeconds.value })}</span>
        {!!view.log_time && <time class="wall-clock">{clock(view.log_time)}</time>}
        <span class="wall-controls">
          <Language />
          <IconButton icon={isDark.value ? Sun : Moon} label={t("theme")} onClick={() => chooseTheme(isDark.value ? "light" : "dark")} />
          {document.fullscreenEnabled && <IconButton icon={Maximize} label={t("full-screen")} onClick={toggleFullScreen} />}
        </span>
      </header>
      <Headlines view={view} />
      <div class="wall-left"><Queues view={view} /><Waiting view={view} /></div>
      <Agents view={view} />
    </main>
  );
}

export default function Wall(): VNode {
  useEffect(start, []);
  const title = t("title");
  useEffect(() => void (document.title = title), [title]);
  return view.value ? <Board view={view.value} /> : <TokenForm />;
}
