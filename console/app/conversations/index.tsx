// Conversations: the search of past contacts, call records, and the questions that the AI agent left unanswered.

import type { VNode } from "preact";
import { hrefOf, route } from "../lib/route";
import { Page, Tabs } from "../ui/layout";
import { Calls } from "./calls";
import { Unanswered } from "./faq";
import { t } from "./messages";
import { Search } from "./search";
import "./conversations.css";

export default function Conversations(): VNode {
  const current = ["calls", "unanswered"].find((name) => name === route.value.parts[0]) ?? "search";
  const tabs = [
    { name: "search", label: t("tab-search"), href: hrefOf(["conversations"]) },
    { name: "calls", label: t("tab-calls"), href: hrefOf(["conversations", "calls"]) },
    { name: "unanswered", label: t("unanswered"), href: hrefOf(["conversations", "unanswered"]) },
  ];
  return (
    <Page id="past-conversations" title={t("title")}>
      <Tabs label={t("title")} tabs={tabs} current={current} />
      {current === "search" && <Search />}
      {current === "calls" && <Calls />}
      {current === "unanswered" && <Unanswered />}
    </Page>
  );
}
