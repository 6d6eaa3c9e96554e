// Conversations: the search of past contacts, and the questions that the AI agent left unanswered.

import type { VNode } from "preact";
import { hrefOf, route } from "../lib/route";
import { Page, Tabs } from "../ui/layout";
import { Unanswered } from "./faq";
import { t } from "./messages";
import { Search } from "./search";
import "./conversations.css";

export default function Conversations(): VNode {
  const isFaq = route.value.parts[0] === "unanswered";
  const tabs = [
    { name: "search", label: t("tab-search"), href: hrefOf(["conversations"]) },
    { name: "unanswered", label: t("unanswered"), href: hrefOf(["conversations", "unanswered"]) },
  ];
  return (
    <Page id="past-conversations" title={t("title")}>
      <Tabs label={t("title")} tabs={tabs} current={isFaq ? "unanswered" : "search"} />
      {isFaq ? <Unanswered /> : <Search />}
    </Page>
  );
}
