// The sections of a guided form: its start, questions, tool, rules and interruptions.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { visibleName } from "../../lib/text";
import { CheckField, LinesField, NumberField, type Option, ParsedField, Section, SelectField, TextField } from "../form";
import { queueOptions } from "../resources/api";
import { useForm } from "../resources/context";
import { freeName } from "../resources/json";
import { Conditions } from "./conditions";
import { type Choice, type Definition, firstCondition, type Question, renamed, retyped, type Rule, type Tool } from "./definition";
import { t } from "./messages";
import { bindPart, Checks, nameOf, OrderedList, type PartProps, RouteFields, shown, Texts } from "./parts";

const TYPES = ["choice", "yes_no", "number", "date", "text", "reference", "file"];
const ID = /^[a-z0-9_-]{1,24}$/;
const [QUESTIONS_MAX, CHOICES_MAX, RULES_MAX] = [24, 12, 64];

const options = (prefix: string, codes: string[]): Option[] => codes.map((code) => [code, t(`${prefix}-${code || "any"}`)]);
const idsOf = (rows: { id?: string }[]): string[] => rows.map(({ id = "" }) => id);

/** Only a valid, free id is passed on: other parts refer to it. */
function IdField({ at, value, set, taken, hint }: PartProps<string> & { taken: string[]; hint?: string }): VNode {
  const [refused, setRefused] = useState<string>();
  function type(typed = ""): void {
    const isValid = ID.test(typed) && (typed === value || !taken.includes(typed));
    setRefused(isValid ? undefined : typed);
    if (isValid) set(typed);
  }
  const error = refused === undefined ? undefined : t("id-expected");
  return <TextField label={t("own-id")} hint={hint} name={nameOf(`${at}/id`)} pointer={`${at}/id`} error={error} value={refused ?? value} set={type} />;
}

function ChoiceFields({ taken, ...part }: PartProps<Choice> & { taken: string[] }): VNode {
  const bind = bindPart<Choice>(part);
  return (
    <>
      <Texts label={t("choice-label")} short required {...bind("label")} />
      <LinesField label={t("choice-phrases")} hint={t("one-a-line")} rows={2} wide={false} {...bind("phrases")} />
      <IdField at={part.at} taken={taken} value={part.value.id ?? ""} set={bind("id").set} />
    </>
  );
}

function QuestionFields({ all, index, rename, ...part }: PartProps<Question> & { all: Question[]; index: number; rename(id: string): void }): VNode {
  const [bind, { at, value, set }] = [bindPart<Question>(part), part];
  const choices = value.choices ?? [];
  return (
    <>
      <Texts label={t("question-ask")} required {...bind("ask")} />
      <SelectField label={t("question-type")} options={options("answer-type", TYPES)} {...bind("type")} set={(type) => set(retyped(value, type))} />
      {value.type === "date" && <SelectField label={t("question-dates")} options={options("dates", ["", "past", "future"])} {...bind("dates")} />}
      {value.type === "number" && (
        <div class="guided-pair form-wide">
          <SelectField label={t("question-unit")} options={options("measure", ["", "count", "celsius", "days", "years"])} {...bind("unit")} />
          <NumberField label={t("bound-at_least")} fraction {...bind("min")} />
          <NumberField label={t("bound-at_most")} fraction {...bind("max")} />
        </div>
      )}
      {value.type === "choice" && (
        <OrderedList<Choice>
          at={`${at}/choices`} value={choices} set={bind("choices").set} first={{ id: freeName("choice", idsOf(choices)) }} most={CHOICES_MAX}
          title={(_, number) => t("choice-numbered", { number })} addLabel={t("add-choice")}
        >
          {(row) => <ChoiceFields {...row} taken={idsOf(choices)} />}
        </OrderedList>
      )}
      <Texts label={t("question-label")} short {...bind("label")} />
      <IdField at={at} hint={t("id-hint", { example: `{${value.id}}` })} taken={idsOf(all)} value={value.id ?? ""} set={rename} />
      <CheckField label={t("question-optional")} wide {...bind("optional")} />
      <Conditions {...part} questions={all.slice(0, index)} />
    </>
  );
}

function parseArguments(typed: string): Record<string, string> | null {
  const lines = typed.split("\n").filter((line) => line.trim()).map((line) => /^\s*([^=\s]+)\s*=(.*)$/.exec(line));
  return lines.includes(null) ? null : Object.fromEntries(lines.flatMap((match) => (match ? [[match[1], match[2].trim()]] : [])));
}

function ToolFields({ value, set, questions }: { value?: Tool; set(tool: Tool | undefined): void; questions: Question[] }): VNode {
  const tools = useForm().resources.filter(({ kind }) => kind === "tool").map(({ name }): Option => [name, visibleName(name)]);
  const part: PartProps<Tool> = { at: "/tool", value: value ?? {}, set };
  const [bind, hint] = [bindPart(part), t("arguments-hint", { example: `order = {${questions[0]?.id ?? "order"}}` })];
  const format = (all: Record<string, string>): string => Object.entries(all).map((pair) => pair.join(" = ")).join("\n");
  return (
    <div class="fields">
      <SelectField label={t("tool-to-call")} options={[["", t("no-tool")], ...tools]} {...bind("name")} set={(name) => set(name ? { ...value, name } : undefined)} />
      {value && <ParsedField<Record<string, string>> label={t("arguments")} hint={hint} expected={hint} rows={3} parse={parseArguments} format={format} {...bind("arguments")} />}
      {value && <Conditions {...part} questions={questions} />}
    </div>
  );
}

function RuleFields({ definition, ...part }: PartProps<Rule> & { definition: Definition }): VNode {
  const [bind, { value, set }] = [bindPart<Rule>(part), part];
  return (
    <>
      <Conditions {...part} questions={definition.question ?? []} hasResult={!!definition.tool} />
      {(!!value.when?.length || value.at_once) && <CheckField label={t("at-once")} wide {...bind("at_once")} />}
      <CheckField label={t("self-service")} wide {...bind("self_service")} set={(on) => set({ ...value, self_service: on, queue: undefined, class: undefined })} />
      {!value.self_service && <RouteFields {...part} />}
      <Texts label={t("for-agent")} {...bind("summary")} />
      <Texts label={t("for-customer")} required={value.self_service} {...bind("say")} />
    </>
  );
}

export function Sections({ value, set }: { value: Definition; set(value: Definition): void }): VNode {
  const [{ policy }, bind] = [useForm(), bindPart<Definition>({ at: "", value, set })];
  const [questions, rules] = [value.question ?? [], value.rule ?? []];
  const danger: PartProps<NonNullable<Definition["danger"]>> = { at: "/danger", value: value.danger ?? {}, set: bind("danger").set };
  // A new rule goes above the one that takes everything else.
  const fallback = rules.findIndex(({ when }) => !when?.length);
  const zones = Intl.supportedValuesOf("timeZone").map((zone): Option => [zone, zone]);
  return (
    <>
      <Section id="form-start" title={t("start")} lead={t("start-hint")}>
        <div class="fields">
          <Texts label={t("own-title")} short required {...bind("title")} />
          <Texts label={t("opening-notice")} {...bind("notice")} />
          <LinesField label={t("triggers")} hint={t("phrases-hint")} {...bind("triggers")} />
          <Checks at="/start_in" label={t("start-in")} options={queueOptions(policy)} value={value.start_in ?? []} set={bind("start_in").set} />
          <SelectField label={t("time-zone")} hint={t("time-zone-hint")} options={[["", "UTC"], ...zones]} {...bind("time_zone")} />
        </div>
      </Section>
      <Section id="form-questions" title={t("questions")} lead={t("questions-hint")}>
        <OrderedList<Question>
          at="/question" value={questions} set={bind("question").set} first={{ id: freeName("question", idsOf(questions)), type: "text" }} most={QUESTIONS_MAX} folds
          title={({ label, ask }, number) => `${number}. ${shown(label) || shown(ask) || t("question-ask")}`} addLabel={t("add-question")}
        >
          {(row, index) => <QuestionFields {...row} all={questions} index={index} rename={(id) => set(renamed(value, index, id))} />}
        </OrderedList>
      </Section>
      <Section id="form-tool" title={t("tool-call")} lead={t("tool-call-hint", { example: "{tool.status}" })}>
        <ToolFields value={value.tool} set={bind("tool").set} questions={questions} />
      </Section>
      <Section id="form-rules" title={t("rules")} lead={t("rules-hint")}>
        <OrderedList<Rule>
          at="/rule" value={rules} set={bind("rule").set} most={RULES_MAX} folds addLabel={t("add-rule")}
          first={fallback < 0 ? {} : { when: questions.slice(0, 1).map(firstCondition) }} addAt={fallback < 0 ? undefined : fallback}
          title={({ summary, when }, number) => `${number}. ${shown(summary) || (when?.length ? t("some-answers") : t("other-answers"))}`}
        >
          {(row) => <RuleFields {...row} definition={value} />}
        </OrderedList>
      </Section>
      <Section id="form-danger" title={t("danger")} lead={t("danger-hint")}>
        <LinesField label={t("danger-phrases")} hint={t("phrases-hint")} {...bindPart(danger)("phrases")} />
        <RouteFields {...danger} />
        <Texts label={t("for-customer")} {...bindPart(danger)("say")} />
      </Section>
      <Section id="form-unfinished" title={t("unfinished")} lead={t("unfinished-hint")}>
        <RouteFields at="/unfinished" value={value.unfinished ?? {}} set={bind("unfinished").set} />
      </Section>
    </>
  );
}
