// Tries a question on the saved FAQs and documents, as a customer or as an agent.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { submitted, useAction, useFields } from "../lib/hooks";
import { visible, visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { Badge, Notice, Problem } from "../ui/feedback";
import { Card, Field } from "../ui/layout";
import { t } from "./messages";
import { Passage } from "./passage";

function Result({ answer }: { answer: Schemas["KnowledgeAnswer"] }): VNode {
  const { outcome, source, mode, text, tool, form, choices, passages, matching, similarity, lead, error } = answer;
  if (error) return <Notice tone="bad">{t("try-failed")} <small lang="en">{visible(error)}</small></Notice>;
  return (
    <>
      <div class="row">
        <strong>{t(`try-outcome-${outcome}`)}</strong>
        {source && <bdi class="hint">{visibleName(source)}</bdi>}
        {mode && <Badge>{t(`try-mode-${mode}`)}</Badge>}
      </div>
      {text && <p class="knowledge-text" dir="auto">{visible(text)}</p>}
      {tool && <p>{t("try-tool", { name: visibleName(tool) })}</p>}
      {form && <p>{t("try-form", { name: visibleName(form) })}</p>}
      {choices.length > 0 && <ol>{choices.map((choice) => <li>{visible(choice)}</li>)}</ol>}
      {passages.map((passage) => <Passage passage={passage} />)}
      <small class="hint">
        {t(`try-matching-${matching}`)} {typeof similarity === "number" && t("try-similarity", { similarity: similarity.toFixed(2), lead: (lead ?? 0).toFixed(2) })}
      </small>
    </>
  );
}

export function TryQuestion({ agents }: { agents: string[] }): VNode {
  const [values, bind] = useFields({ question: "", audience: "customer", ai: agents[0] ?? "" });
  const [answer, setAnswer] = useState<Schemas["KnowledgeAnswer"]>();
  const { busy, error, run } = useAction();
  async function ask(): Promise<void> {
    setAnswer(undefined);
    const body = { question: values.question, audience: values.audience === "agent" ? "agent" : "customer", ai: values.ai || undefined } as const;
    setAnswer(await ok(staff.POST("/v1/tenants/{tenant}/knowledge/ask", { params: { path: inTenant() }, body })));
  }
  return (
    <Card id="knowledge-try" title={t("try-title")} lead={t("try-lead")}>
      <form class="stack" onSubmit={submitted(() => run(ask))}>
        <div class="fields">
          <Field label={t("try-question")}><input required maxlength={1000} autocomplete="off" {...bind("question")} /></Field>
          <Field label={t("try-audience")}>
            <select {...bind("audience")}>{["customer", "agent"].map((one) => <option value={one}>{t(`try-audience-${one}`)}</option>)}</select>
          </Field>
          {agents.length > 1 && <Field label={t("try-ai")}><select {...bind("ai")}>{agents.map((one) => <option value={one}>{visibleName(one)}</option>)}</select></Field>}
        </div>
        <div class="row"><Button type="submit" id="knowledge-ask" disabled={busy}>{t("try-ask")}</Button></div>
      </form>
      <Problem error={error} />
      <div class="stack" id="knowledge-answer" aria-live="polite">{answer && <Result answer={answer} />}</div>
    </Card>
  );
}
