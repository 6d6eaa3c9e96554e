// Prepared answers: canned replies for agents, and FAQ entries for AI agents.

import { CircleHelp, type LucideIcon, MessageSquareText } from "lucide-preact";
import type { ComponentType, VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, ok, unchanged } from "../../api/client";
import { inTenant, may, staff } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { freshId, visible, visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Problem } from "../../ui/feedback";
import { type Column, Page, Table } from "../../ui/layout";
import { binder, Editor, type PageProps, Refusal, TextField } from "../form";
import { ActionField, actionText, type AnswerAction } from "../resources/answer-action";
import { listResources } from "../resources/api";
import { actionColumn, AddButton, EditButton, FormPage, ListCard, Pending, type Place, placeOf, usePages, useRowActions } from "./list";
import { t } from "./messages";

/** A reply's title and text, or an entry's questions and answer. A new one has no `etag`. */
interface Answer extends AnswerAction {
  id?: string;
  heading?: string;
  text?: string;
  etag?: string;
}

interface FieldsProps {
  draft: Answer;
  set(draft: Answer): void;
}

interface Kind {
  id: "replies" | "faq";
  icon: LucideIcon;
  read(): Promise<Answer[]>;
  write(answer: Answer): Promise<unknown>;
  remove(answer: Answer): Promise<unknown>;
  Fields: ComponentType<FieldsProps>;
}

const QUESTIONS_MAX = 20;
const VARIABLES = ["customer", "agent"];

const addressed = ({ id, etag }: Answer) => ({ params: { path: inTenant({ item: id ?? freshId().slice(0, 12) }) }, headers: unchanged(etag) });

function ReplyFields({ draft, set }: FieldsProps): VNode {
  const bind = binder(draft, set);
  function insert(variable: string): void {
    const field = document.getElementById("reply-text");
    if (!(field instanceof HTMLTextAreaElement)) return;
    field.setRangeText(`{{${variable}}}`, field.selectionStart, field.selectionEnd, "end");
    field.dispatchEvent(new InputEvent("input", { bubbles: true }));
    field.focus();
  }
  return (
    <>
      <div class="fields">
        <TextField label={t("heading-replies")} required bytes={128} {...bind("heading")} name="title" />
        <TextField label={t("shortcut")} hint={t("shortcut-hint")} pattern="[a-z0-9][a-z0-9_\-]{0,63}" disabled={!!draft.etag} {...bind("id")} />
      </div>
      <TextField
        label={t("text-replies")} id="reply-text" required rows={6} bytes={4096} {...bind("text")}
        hint={t("variables", { customer: "{{customer}}", agent: "{{agent}}", attribute: "{{order}}" })}
      />
      <div class="row">{VARIABLES.map((one) => <Button small data-variable={one} onClick={() => insert(one)}>{t(`insert-${one}`)}</Button>)}</div>
    </>
  );
}

function FaqFields({ draft, set }: FieldsProps): VNode {
  const resources = useLoad(() => (may("read_webhooks") ? listResources() : []), []);
  const bind = binder(draft, set);
  return (
    <>
      <TextField label={t("heading-faq")} hint={t("questions-hint")} required rows={4} {...bind("heading")} name="questions" />
      <TextField label={t("text-faq")} required={!draft.tool && !draft.form} rows={6} {...bind("text")} name="answer" />
      <ActionField name="starts" resources={resources.data ?? []} value={draft} set={(action) => set({ ...draft, ...action })} />
      <Problem error={resources.error} />
    </>
  );
}

const REPLIES: Kind = {
  id: "replies",
  icon: MessageSquareText,
  Fields: ReplyFields,
  async read() {
    const { replies, etags } = await ok(staff.GET("/v1/tenants/{tenant}/replies", { params: { path: inTenant() } }));
    return replies.map(({ id, title, text }) => ({ id, heading: title, text, etag: etags[id] }));
  },
  write: (one) => ok(staff.PUT("/v1/tenants/{tenant}/replies/{item}", { ...addressed(one), body: { title: one.heading ?? "", text: one.text ?? "" } })),
  remove: (one) => ok(staff.DELETE("/v1/tenants/{tenant}/replies/{item}", addressed(one))),
};

const FAQ: Kind = {
  id: "faq",
  icon: CircleHelp,
  Fields: FaqFields,
  async read() {
    const { entries, etags } = await ok(staff.GET("/v1/tenants/{tenant}/faq", { params: { path: inTenant() } }));
    return entries.map(({ id, questions, answer, tool, form }) => ({ id, heading: questions.join("\n"), text: answer, tool: tool ?? undefined, form: form ?? undefined, etag: etags[id] }));
  },
  async write(one) {
    const questions = (one.heading ?? "").split("\n").map((line) => line.trim()).filter(Boolean);
    if (questions.length === 0 || questions.length > QUESTIONS_MAX) throw new Refusal(() => t("questions-hint"));
    await ok(staff.PUT("/v1/tenants/{tenant}/faq/{item}", { ...addressed(one), body: { questions, answer: one.text ?? "", tool: one.tool, form: one.form } }));
  },
  remove: (one) => ok(staff.DELETE("/v1/tenants/{tenant}/faq/{item}", addressed(one))),
};

function AnswerForm({ kind, answer, place, saved }: { kind: Kind; answer?: Answer; place: Place; saved(): Promise<void> }): VNode {
  const [draft, setDraft] = useState<Answer>(answer ?? {});
  // Chosen once, so that a save whose response was lost cannot make a second entry.
  const [spareId] = useState(() => freshId().slice(0, 12));
  const title = t(`${answer ? "edit" : "add"}-${kind.id}`);
  async function save(): Promise<void> {
    try {
      await kind.write({ ...draft, id: draft.id ?? spareId });
    } catch (error) {
      const isTaken = !answer && draft.id && error instanceof ApiError && error.problem.status === 412;
      throw isTaken ? new Refusal(() => t("name-taken", { name: draft.id ?? "" })) : error;
    }
    await saved();
  }
  return (
    <FormPage title={title} back={t(`tab-${kind.id}`)} place={place}>
      <Editor title={title} save={save} close={place.close}><section class="card stack"><kind.Fields draft={draft} set={setDraft} /></section></Editor>
    </FormPage>
  );
}

function Answers({ kind, writable, parts }: PageProps & { kind: Kind }): VNode {
  const { data, error, reload } = useLoad(kind.read, []);
  const actions = useRowActions(error);
  const sorted = data?.toSorted((one, other) => (one.heading ?? "").localeCompare(other.heading ?? "")) ?? [];
  const pages = usePages(kind.id, sorted, ({ id, heading, text }) => [id, heading, text].join(" "));
  const [place, title] = [placeOf([kind.id], parts), t(`tab-${kind.id}`)];
  if (!data) return <Pending title={title} error={error} />;
  if (writable && place.open !== undefined) {
    const answer = data.find((one) => one.id === place.open);
    if (place.open && !answer) return <FormPage title={title} back={title} place={place} />;
    return <AnswerForm key={place.open} kind={kind} answer={answer} place={place} saved={reload} />;
  }
  function buttons(answer: Answer): VNode {
    const [id, name] = [answer.id ?? "", visibleName(answer.heading?.split("\n")[0])];
    return <><EditButton id={id} name={name} open={() => place.edit(id)} />{actions.removeButton(id, name, () => kind.remove(answer).then(reload))}</>;
  }
  const columns: Column<Answer>[] = [
    { label: t(`heading-${kind.id}`), cell: (row) => <div class="entry-name"><b><bdi class="entry-text">{visible(row.heading)}</bdi></b></div> },
    { label: t(`text-${kind.id}`), cell: (row) => <><bdi class="entry-text">{visible(row.text)}</bdi>{actionText(row) && <p class="hint">{actionText(row)}</p>}</> },
    ...(kind.id === "replies" ? [{ label: t("shortcut-column"), cell: (row: Answer) => <code>/{row.id}</code> }] : []),
    ...(writable ? [actionColumn(buttons)] : []),
  ];
  return (
    <Page title={title} lead={t(`about-${kind.id}`)} actions={writable && <AddButton label={t(`add-${kind.id}`)} place={place} />}>
      {actions.view}
      <ListCard count={data.length} icon={kind.icon} none={t(`no-${kind.id}`)} hint={t(`no-${kind.id}-hint`)}>
        {pages.search}
        <Table caption={title} columns={columns} rows={pages.rows} attributes={({ id }) => ({ key: id })} empty={t("no-match")} />
        {pages.pager}
      </ListCard>
    </Page>
  );
}

export const Replies = (props: PageProps): VNode => <Answers kind={REPLIES} {...props} />;
export const Faq = (props: PageProps): VNode => <Answers kind={FAQ} {...props} />;
