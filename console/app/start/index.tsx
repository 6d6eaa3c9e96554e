// The first page: where a newcomer goes from here.

import { Activity, Braces, Inbox, Languages, LogIn, MessageCircle, Tv } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect } from "preact/hooks";
import en from "../../l10n/en/start.ftl";
import zh from "../../l10n/zh/start.ftl";
import { anonymous } from "../api/client";
import { common } from "../lib/common";
import { useLoad } from "../lib/hooks";
import { messages, toggleLanguage } from "../lib/language";
import { Button } from "../ui/button";
import "./start.css";

const t = messages({ en, zh }, common);

const PAGES = [
  { name: "sign-in", href: "sign-in/", icon: LogIn },
  { name: "desk", href: "desk/", icon: Inbox },
  { name: "console", href: "console/", icon: Activity },
  { name: "chat", href: "chat/", icon: MessageCircle },
  { name: "wall", href: "wall/", icon: Tv },
  { name: "api", href: "docs/api", icon: Braces },
];

/** Without an inbox in its address, the chat page opens the one named `shop`. */
async function hasDefaultInbox(): Promise<boolean> {
  const answer = await anonymous.GET("/v1/web/inbox", { params: { query: { inbox: "shop" } } }).catch(() => null);
  return answer?.response.status !== 404;
}

export default function Start(): VNode | null {
  const { data: hasChat } = useLoad(hasDefaultInbox, []);
  const title = t("product");
  useLayoutEffect(() => void (document.title = title), [title]);
  if (hasChat === undefined) return null;
  return (
    <main class="start">
      <Button id="language" kind="quiet" small icon={Languages} onClick={toggleLanguage}>{t("language")}</Button>
      <header>
        <img src="console/icon.svg" alt="" width={60} height={60} />
        <h1>{title}</h1>
        <p>{t("lead")}</p>
      </header>
      <nav>
        {PAGES.filter(({ name }) => hasChat || name !== "chat").map(({ name, href, icon: Icon }) => (
          <a key={name} href={href}><Icon size={20} aria-hidden /><b>{t(name)}</b><span>{t(`${name}-lead`)}</span></a>
        ))}
      </nav>
    </main>
  );
}
