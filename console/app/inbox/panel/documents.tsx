// Passages of the tenant's documents that fit the customer's last message, or what the agent searches for.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok } from "../../api/client";
import { desk } from "../../api/session";
import { t } from "../../knowledge/messages";
import { Passage } from "../../knowledge/passage";
import { submitted, useFields, useLoad } from "../../lib/hooks";
import { Loading, Problem } from "../../ui/feedback";
import { insertText } from "../compose/field";
import type { Chat } from "../state/chat";
import { Section } from "./section";

const QUESTION_CHARS_MAX = 500;
const RECHECK_MS = 60_000;

function search(text: string) {
  const question = [...text.replace(/\p{Cc}/gu, " ").trim()].slice(0, QUESTION_CHARS_MAX).join("") || undefined;
  return ok(desk.POST("/v1/desk/knowledge", { body: { question } }));
}

function Search({ chat }: { chat: Chat }): VNode {
  const [{ typed }, bind] = useFields({ typed: "" });
  const [asked, setAsked] = useState("");
  const question = (typed && asked) || (chat.items.value.findLast(({ kind }) => kind === "customer")?.text ?? "");
  const { data, error } = useLoad(() => search(question), [question]);
  return (
    <>
      <form class="knowledge-search" onSubmit={submitted(() => setAsked(typed))}>
        <input type="search" autocomplete="off" aria-label={t("documents-search")} placeholder={t("documents-search")} {...bind("typed")} />
      </form>
      <Problem error={error} />
      {!data && !error && <Loading />}
      {data?.passages.map((passage) => <Passage passage={passage} insert={chat.isServed.value ? insertText : undefined} />)}
      {question && data?.passages.length === 0 && <small class="hint">{t("documents-none")}</small>}
    </>
  );
}

export function Documents({ chat }: { chat: Chat }): VNode | null {
  const { data } = useLoad(() => search(""), [], RECHECK_MS);
  return data?.has_documents ? <Section id="documents" title={t("documents")}><Search key={chat.conversation} chat={chat} /></Section> : null;
}
