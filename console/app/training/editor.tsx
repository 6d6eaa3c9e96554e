// The form of an exercise.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas, unchanged } from "../api/client";
import { inTenant, staff } from "../api/session";
import { t } from "../inbox/practice/messages";
import { language } from "../lib/language";
import { freshId } from "../lib/text";
import { binder, CheckField, Editor, LinesField, NumberField, Section, SelectField, TextField } from "../settings/form";
import { LeaveDialog } from "../settings/form/guard";
import { AddPart, Part } from "../settings/team/list";
import { Page } from "../ui/layout";
import { dispositionCode } from "./dispositions";

type Fact = Partial<Schemas["ExerciseFact"]>;
type Reaction = Partial<Schemas["ExerciseReaction"]>;
type Draft = Partial<Omit<Schemas["Exercise"], "facts" | "reactions">> & { facts: Fact[]; reactions: Reaction[] };

const PARTS_MAX = 12;
const PROSE = { required: true, rows: 2, bytes: 1024 };
const RULE_EXAMPLE = '[[rule]]\nname = "…"\nseverity = "minor"\nforbid = { by = "agent", phrases = ["…"] }\nbetter = "…"';

export function ExerciseForm({ listed, isCopy, close }: { listed?: Schemas["ListedExercise"]; isCopy: boolean; close(): void }): VNode {
  const copy = isCopy && listed ? { ...listed.exercise, title: `${listed.exercise.title} ${t("copy-suffix")}` } : undefined;
  const [first] = useState<Draft>(copy ?? listed?.exercise ?? { language: language.peek(), pass_mark: 80, facts: [], reactions: [] });
  const [draft, set] = useState(first);
  // Chosen once, so that a save whose response was lost cannot make a second exercise.
  const [spareId] = useState(() => freshId().slice(0, 12));
  const [bind, edited] = [binder(draft, set, "", ""), isCopy ? undefined : listed];
  const { facts, reactions } = draft;
  const title = t(edited ? "edit-exercise" : "add-exercise");
  const save = (): Promise<unknown> => ok(staff.PUT("/v1/tenants/{tenant}/exercises/{item}", {
    params: { path: inTenant({ item: edited?.id ?? spareId }) },
    headers: unchanged(edited?.etag),
    body: { ...draft, disposition: draft.disposition && dispositionCode(draft.disposition) } as Schemas["PutExercise"],
  }));

  function factFields(fact: Fact, at: number): VNode {
    const own = binder(fact, (changed) => set({ ...draft, facts: facts.with(at, changed) }), `fact-${at}-`, `/facts/${at}`);
    return (
      <Part label={t("fact-n", { n: at + 1 })} data-fact={at} remove={() => set({ ...draft, facts: facts.toSpliced(at, 1) })}>
        <TextField label={t("field-name")} required bytes={128} {...own("name")} />
        <LinesField label={t("field-phrases")} required {...own("phrases")} />
        <TextField label={t("field-question")} {...PROSE} {...own("question")} />
        <TextField label={t("field-answer")} {...PROSE} {...own("answer")} />
      </Part>
    );
  }

  function reactionFields(reaction: Reaction, at: number): VNode {
    const own = binder(reaction, (changed) => set({ ...draft, reactions: reactions.with(at, changed) }), `reaction-${at}-`, `/reactions/${at}`);
    return (
      <Part label={t("reaction-n", { n: at + 1 })} data-reaction={at} remove={() => set({ ...draft, reactions: reactions.toSpliced(at, 1) })}>
        <LinesField label={t("field-phrases")} required {...own("phrases")} />
        <TextField label={t("field-answer")} {...PROSE} {...own("answer")} />
        <CheckField label={t("field-leaves")} {...own("leaves")} />
      </Part>
    );
  }

  return (
    <Page title={title}>
      <Editor title={title} save={save} close={close} dirty={draft !== first}>
        <Section title={t("exercise")}>
          <div class="fields">
            <TextField label={t("field-title")} required bytes={128} {...bind("title")} />
            <SelectField label={t("field-language")} options={[["en", t("language-en")], ["zh", t("language-zh")]]} {...bind("language")} />
            <TextField label={t("field-customer")} required bytes={64} {...bind("customer")} />
          </div>
          {(["brief", "opening", "fallback"] as const).map((key) => <TextField label={t(`field-${key}`)} {...PROSE} {...bind(key)} />)}
          <CheckField label={t("hidden")} {...bind("hidden")} />
        </Section>
        <Section title={t("facts")} lead={t("facts-lead")}>
          {facts.map(factFields)}
          {facts.length < PARTS_MAX && <AddPart id="add-fact" label={t("add-fact")} add={() => set({ ...draft, facts: [...facts, {}] })} />}
        </Section>
        <Section title={t("reactions")} lead={t("reactions-lead")}>
          {reactions.map(reactionFields)}
          {reactions.length < PARTS_MAX && <AddPart id="add-reaction" label={t("add-reaction")} add={() => set({ ...draft, reactions: [...reactions, {}] })} />}
        </Section>
        <Section title={t("check-solution")} lead={t("solution-lead")}>
          <LinesField label={t("field-phrases")} required {...bind("solved_by")} />
          <TextField label={t("field-solution")} {...PROSE} {...bind("solution")} />
          <TextField label={t("field-answer")} {...PROSE} {...bind("closing")} />
        </Section>
        <Section title={t("checks")}>
          <div class="fields">
            <NumberField label={t("field-pass-mark")} required min={0} max={100} {...bind("pass_mark")} />
            <TextField label={t("field-disposition")} hint={t("disposition-hint")} bytes={64} {...bind("disposition")} />
          </div>
          <TextField label={t("field-rules")} hint={t("rules-hint")} rows={12} bytes={8192} placeholder={RULE_EXAMPLE} {...bind("rules")} />
        </Section>
      </Editor>
      <LeaveDialog />
    </Page>
  );
}
