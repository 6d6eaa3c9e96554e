// Passages of the tenant's documents that fit the customer's last message, or what the agent searches for.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { t } from "../../knowledge/messages";
import { Passage } from "../../knowledge/passage";
import { submitted, useFields, useLoad } from "../../lib/hooks";
import { Loading, Problem, toast } from "../../ui/feedback";
import { draftReply } from "../cards/dialog";
import { t as composeText } from "../compose/messages";
import { isStillPublic, search } from "../compose/sources";
import type { Chat } from "../state/chat";
import { selected } from "../state/screen";
import { Section } from "./section";

const RECHECK_MS = 60_000;

function Search({ chat }: { chat: Chat }): VNode {
  const [{ typed }, bind] = useFields({ typed: "" });
  const [asked, setAsked] = useState("");
  const question = (typed && asked) || (chat.items.value.findLast(({ kind }) => kind === "customer")?.text ?? "");
  const { data, error, reload } = useLoad(() => search(question), [question]);
  async function insert(passage: Schemas["KnowledgePassage"], text: string): Promise<void> {
    const isPublic = await isStillPublic(passage, question).catch(() => undefined);
    if (selected.peek() !== chat) return;
    if (isPublic) return draftReply(chat, text);
    toast(composeText(isPublic === false ? "source-withdrawn" : "source-unchecked"), "warn");
    if (isPublic === false) await reload();
  }
  return (
    <>
      <form class="knowledge-search" onSubmit={submitted(() => setAsked(typed))}>
        <input type="search" autocomplete="off" aria-label={t("documents-search")} placeholder={t("documents-search")} {...bind("typed")} />
      </form>
      <Problem error={error} />
      {!data && !error && <Loading />}
      {data?.passages.map((passage) => <Passage passage={passage} insert={chat.isServed.value ? (text) => insert(passage, text) : undefined} />)}
      {question && data?.passages.length === 0 && <small class="hint">{t("documents-none")}</small>}
    </>
  );
}

export function Documents({ chat }: { chat: Chat }): VNode | null {
  const { data } = useLoad(() => search(""), [], RECHECK_MS);
  return data?.has_documents ? <Section id="documents" title={t("documents")}><Search key={chat.conversation} chat={chat} /></Section> : null;
}
