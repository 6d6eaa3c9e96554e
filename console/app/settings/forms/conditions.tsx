// The conditions of a question, a rule or a tool call. Each offers the tests that suit its question.

import type { VNode } from "preact";
import { CheckField, LinesField, NumberField, type Option, SelectField, TextField } from "../form";
import { BOUNDS, type Condition, firstCondition, type Question, subjectOf, TOOL_PREFIX } from "./definition";
import { t } from "./messages";
import { bindPart, Checks, nameOf, OrderedList, type PartProps, shown } from "./parts";

/** What a condition may be about. */
interface Known {
  questions: Question[];
  hasResult?: boolean;
}

const CONDITIONS_MAX = 20;
const COMPARISONS: Record<string, string[] | undefined> = { number: ["range"], date: ["range"], file: [] };

function testOf({ given, is, is_not }: Condition): string {
  if (given !== undefined) return given ? "given" : "missing";
  return is ? "is" : is_not ? "is_not" : "range";
}

function answersOf(question?: Question): Option[] | undefined {
  if (question?.type === "yes_no") return [["yes", t("answer-yes")], ["no", t("answer-no")]];
  return question?.choices?.map(({ id = "", label }): Option => [id, shown(label) || id]);
}

function ConditionFields({ at, value, set, questions, hasResult }: PartProps<Condition> & Known): VNode {
  const [bind, subject, test] = [bindPart<Condition>({ at, value, set }), subjectOf(value), testOf(value)];
  const [question, isResult] = [questions.find(({ id }) => id === subject), subject.startsWith(TOOL_PREFIX)];
  const [answers, countsDays] = [answersOf(question), value.days_since !== undefined];
  const subjects = questions.map(({ id = "", label, ask }): Option => [id, shown(label) || shown(ask) || id]);
  if (hasResult) subjects.push([TOOL_PREFIX, t("tool-result")]);
  const comparisons = isResult ? ["is", "is_not", "range"] : (COMPARISONS[question?.type ?? ""] ?? ["is", "is_not"]);
  const tests = [...new Set([...comparisons, test, "given", "missing"])].map((one): Option => [one, t(`compare-${one}`)]);
  const setSubject = (name: string, inDays: boolean): void => set({ ...value, field: inDays ? undefined : name, days_since: inDays ? name : undefined });
  function choose(id?: string): void {
    const chosen = questions.find((one) => one.id === id);
    set(chosen ? firstCondition(chosen) : { field: TOOL_PREFIX, is: [] });
  }
  function setTest(to = "is"): void {
    if (to === "range") return set(question ? firstCondition(question) : { field: subject, at_least: 0 });
    if (to === "given" || to === "missing") return set({ field: subject, given: to === "given" });
    const values = value.is ?? value.is_not ?? answers?.slice(0, 1).map(([id]) => id) ?? [];
    set(to === "is" ? { field: subject, is: values } : { field: subject, is_not: values });
  }
  function list(key: "is" | "is_not"): VNode | undefined {
    const [values, label] = [value[key], t(`compare-${key}`)];
    const put = (to: string[] = []): void => bind(key).set(to);
    if (!values) return undefined;
    if (answers) return <Checks at={`${at}/${key}`} label={label} options={answers} value={values} set={put} />;
    return <LinesField label={label} hint={t("one-a-line")} rows={2} required {...bind(key)} set={put} />;
  }
  return (
    <>
      <div class="guided-pair form-wide">
        <SelectField label={t("condition-subject")} name={nameOf(`${at}/subject`)} pointer={at} options={subjects} value={isResult ? TOOL_PREFIX : subject} set={choose} />
        <SelectField label={t("condition-test")} name={nameOf(`${at}/test`)} options={tests} value={test} set={setTest} />
      </div>
      {isResult && (
        <TextField label={t("result-field")} name={nameOf(`${at}/result`)} required value={subject.slice(TOOL_PREFIX.length)} set={(name = "") => setSubject(TOOL_PREFIX + name, countsDays)} />
      )}
      {isResult && test === "range" && <CheckField label={t("result-is-date")} name={nameOf(`${at}/date`)} value={countsDays} set={(on) => setSubject(subject, on)} />}
      {list("is")}
      {list("is_not")}
      {(test === "range" || BOUNDS.some((key) => value[key] !== undefined)) && (
        <div class="guided-pair form-wide">
          {BOUNDS.map((key) => <NumberField key={key} fraction label={countsDays ? t("in-days-ago", { label: t(`bound-${key}`) }) : t(`bound-${key}`)} {...bind(key)} />)}
        </div>
      )}
    </>
  );
}

/** Edits the `when` of its owner. */
export function Conditions({ at, value, set, questions, hasResult }: PartProps<{ when?: Condition[] }> & Known): VNode {
  return (
    <OrderedList<Condition>
      at={`${at}/when`} value={value.when ?? []} set={(when) => set({ ...value, when })} first={firstCondition(questions.at(-1) ?? {})}
      most={questions.length > 0 ? CONDITIONS_MAX : 0} title={(_, number) => (number === 1 ? t("only-if") : t("and-if"))} addLabel={t("add-condition")}
    >
      {(row) => <ConditionFields {...row} questions={questions} hasResult={hasResult} />}
    </OrderedList>
  );
}
