// Questions that the AI agent could not answer, and the answers that were added to its FAQ.

import { BookOpen, CircleCheck, Pencil, Plus, RefreshCw, Trash2 } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ok, type Schemas, unchanged } from "../api/client";
import { inTenant, may, now, staff } from "../api/session";
import { dateTime, isoDay } from "../lib/dates";
import { zone } from "../lib/format";
import { submitted, useAction, useFields, useLoad } from "../lib/hooks";
import { hrefOf } from "../lib/route";
import { fitting, freshId, visible } from "../lib/text";
import { richText } from "../transcript/links";
import { Button, IconButton } from "../ui/button";
import { Badge, Empty, Loading, Problem, toast } from "../ui/feedback";
import { Card, Field } from "../ui/layout";
import { Confirm, Dialog } from "../ui/overlay";
import { t } from "./messages";

/** With the version that was on screen when the person began to change it. */
type Entry = Schemas["FaqEntry"] & { etag?: string };

const QUESTION_BYTES_MAX = 512;

/** A customer's message as one line of an entry. */
const asQuestion = (text: string): string => fitting(text.replace(/\s+/g, " ").trim(), QUESTION_BYTES_MAX).text.trim();
const target = ({ id, etag }: Entry) => ({ params: { path: inTenant({ item: id }) }, headers: unchanged(etag) });

async function readEntries(): Promise<Entry[]> {
  const { entries, etags } = await ok(staff.GET("/v1/tenants/{tenant}/faq", { params: { path: inTenant() } }));
  return entries.map((entry) => ({ ...entry, etag: etags[entry.id] }));
}

function EntryForm({ entry, onSaved, onClose }: { entry: Entry; onSaved(): Promise<void>; onClose(): void }): VNode {
  const [{ questions, answer }, bind] = useFields({ questions: entry.questions.join("\n"), answer: entry.answer });
  const { busy, error, run } = useAction();
  const first = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => void Promise.resolve().then(() => entry.questions.length > 0 && first.current?.focus()), []);
  async function save(): Promise<void> {
    const lines = new Set(questions.split("\n").map(asQuestion).filter(Boolean));
    await ok(staff.PUT("/v1/tenants/{tenant}/faq/{item}", { ...target(entry), body: { questions: [...lines], answer, tool: entry.tool ?? undefined, form: entry.form ?? undefined } }));
    await onSaved();
    onClose();
    toast(t("saved"), "good");
  }
  return (
    <Dialog title={entry.etag ? t("edit") : t("faq-add")} onClose={onClose}>
      <form id="faq-form" class="stack" onSubmit={submitted(() => run(save))}>
        <Field label={t("faq-questions")}><textarea required rows={4} dir="auto" {...bind("questions")} /></Field>
        <Field label={t("faq-answer")} hint={t("faq-privacy")}><textarea required={!entry.tool && !entry.form} rows={5} dir="auto" ref={first} {...bind("answer")} /></Field>
        <Problem error={error} />
        <div class="row actions">
          <Button onClick={onClose}>{t("cancel")}</Button>
          <Button type="submit" kind="primary" disabled={busy}>{t("faq-save")}</Button>
        </div>
      </form>
    </Dialog>
  );
}

const Questions = ({ texts }: { texts: string[] }): VNode => (
  <div class="grow">{texts.map((text, at) => <p dir="auto" class={at ? "hint" : "faq-question"}>{visible(text)}</p>)}</div>
);

export function Unanswered(): VNode {
  const [{ from, to }, bind] = useFields({ from: isoDay(now(), 6), to: isoDay(now()) });
  const query = { from: from || undefined, to: to || undefined, zone };
  const asked = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/unanswered", { params: { path: inTenant(), query } })), [from, to]);
  const faq = useLoad(() => (may("read_policy") ? readEntries() : []), []);
  const [editing, edit] = useState<Entry | null>(null);
  const [removing, remove] = useState<Entry | null>(null);
  const covered = new Set(faq.data?.flatMap((entry) => entry.questions));
  const mayWrite = may("write_policy");
  const add = (questions: string[]): void => edit({ id: `faq-${freshId()}`, questions, answer: "" });

  function groupRow(group: Schemas["QuestionGroup"]): VNode {
    const questions = group.questions.map(asQuestion);
    const isCovered = questions.some((question) => covered.has(question));
    return (
      <li data-group data-covered={String(isCovered)}>
        <Questions texts={group.questions} />
        <div class="row">
          <span class="hint">{t("asked-times", { n: group.count, last: dateTime(group.last_ms) })}</span>
          <a class="faq-example" href={hrefOf(["conversations", group.contact])}>{t("read-example")}</a>
          {isCovered && <Badge tone="good">{t("faq-added")}</Badge>}
          {mayWrite && !isCovered && <Button small icon={Plus} data-answer onClick={() => add(questions)}>{t("faq-add")}</Button>}
        </div>
      </li>
    );
  }

  const entryRow = (entry: Entry): VNode => (
    <li key={entry.id} data-entry={entry.id}>
      <div class="row">
        <Questions texts={entry.questions} />
        {mayWrite && <IconButton small icon={Pencil} label={t("edit")} data-edit onClick={() => edit(entry)} />}
        {mayWrite && <IconButton small icon={Trash2} label={t("delete")} data-remove onClick={() => remove(entry)} />}
      </div>
      <blockquote dir="auto">{richText(entry.answer)}</blockquote>
    </li>
  );

  return (
    <div class="columns">
      <Card title={t("unanswered")} lead={t("unanswered-lead")} actions={<IconButton id="refresh" icon={RefreshCw} label={t("refresh")} onClick={asked.reload} />}>
        <div class="row">
          <Field label={t("from")}><input type="date" min="1970-01-02" {...bind("from")} /></Field>
          <Field label={t("to")}><input type="date" min="1970-01-02" {...bind("to")} /></Field>
        </div>
        <Problem error={asked.error} />
        {!mayWrite && <p class="hint">{t("faq-read-only")}</p>}
        {!asked.data && !asked.error && <Loading />}
        {asked.data?.groups.length === 0 && <Empty icon={CircleCheck} title={t("no-unanswered")} />}
        <ul class="faq-list" id="unanswered">{asked.data?.groups.map(groupRow)}</ul>
      </Card>
      <Card title={t("faq-entries")} lead={t("faq-note")} actions={mayWrite && <Button id="faq-new" icon={Plus} onClick={() => add([])}>{t("faq-new")}</Button>}>
        <Problem error={faq.error} />
        {faq.data?.length === 0 && <Empty icon={BookOpen} title={t("faq-none")} />}
        <ul class="faq-list" id="faq">{faq.data?.map(entryRow)}</ul>
      </Card>
      {editing && <EntryForm entry={editing} onSaved={faq.reload} onClose={() => edit(null)} />}
      {removing && (
        <Confirm
          title={t("faq-delete-sure")} action={t("faq-delete")} onClose={() => remove(null)}
          onConfirm={() => ok(staff.DELETE("/v1/tenants/{tenant}/faq/{item}", target(removing))).finally(faq.reload)}
        >
          <p dir="auto">{visible(removing.questions[0])}</p>
        </Confirm>
      )}
    </div>
  );
}
