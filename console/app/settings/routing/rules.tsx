// Routing rules: a contact's attributes choose its queue, priority and skills.

import { Split } from "lucide-preact";
import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { visibleName } from "../../lib/text";
import { Advanced, binder, NumberField, type PageProps, Refusal, Section, SelectField, TextField } from "../form";
import { LevelBadges, LevelsField } from "../team/levels";
import { AddPart, Named, Part } from "../team/list";
import { type Condition, conditionsOf, isComparison, needsValue, type Operator, OPERATORS, whenOf } from "./conditions";
import { Elements, type FieldsProps, type ListKind } from "./elements";
import { t } from "./messages";
import { classOptions, queueOptions } from "./names";
import { queueLabel } from "./policy";

type Rule = Schemas["RoutingRuleDefinition"];
type Draft = Omit<Rule, "when"> & { conditions: Condition[] };

function ConditionRow({ at, row, set, remove }: { at: number; row: Condition; set(row: Condition): void; remove(): void }): VNode {
  const bind = binder(row, set, `when-${at}-`);
  const { operator, text } = row;
  function choose(chosen: Operator): void {
    const isKept = needsValue(chosen) && (!isComparison(chosen) || Number.isFinite(Number(text)));
    set({ ...row, operator: chosen, text: isKept ? text : undefined });
  }
  return (
    <Part label={t("condition-number", { number: at + 1 })} remove={remove}>
      <TextField label={t("attribute")} required bytes={256} placeholder="customer.tier" {...bind("attribute")} />
      <SelectField label={t("operator")} options={OPERATORS.map((one) => [one, t(`operator-${one}`)])} {...bind("operator")} set={(one) => choose(one as Operator)} />
      {isComparison(operator)
        ? <NumberField label={t("value")} required fraction name={`when-${at}-text`} value={text ? Number(text) : undefined} set={(one) => bind("text").set(one?.toString())} />
        : needsValue(operator) && <TextField label={t("value")} required {...bind("text")} />}
    </Part>
  );
}

function RuleFields({ draft, set, policy, isNew }: FieldsProps<Draft>): VNode {
  const bind = binder(draft, set, "", "");
  const { conditions } = draft;
  const change = bind("conditions").set;
  return (
    <>
      {isNew && <section class="card fields"><TextField label={t("name")} hint={t("fixed-name")} required pattern=".*\S.*" bytes={64} {...bind("name")} /></section>}
      <Section title={t("rule-when")} lead={t("rule-when-lead")}>
        {conditions.map((row, at) => <ConditionRow at={at} row={row} set={(one) => change(conditions.with(at, one))} remove={() => change(conditions.toSpliced(at, 1))} />)}
        <p class="hint">{t(conditions.length > 0 ? "values-hint" : "no-conditions")}</p>
        <AddPart id="add-condition" label={t("add-condition")} add={() => change([...conditions, { operator: "is" }])} />
      </Section>
      <Section title={t("rule-then")}>
        <div class="fields">
          <SelectField label={t("queue")} options={queueOptions(policy, t("unchanged"))} {...bind("queue")} />
          <SelectField label={t("priority")} options={classOptions(policy, t("unchanged"))} {...bind("class")} />
        </div>
        <LevelsField label={t("step-requires")} name="skills" skills={policy.skills ?? []} value={draft.skills} set={bind("skills").set} />
      </Section>
      <Advanced><TextField label={t("skills-from")} hint={t("skills-from-hint")} bytes={256} {...bind("skills_from")} /></Advanced>
    </>
  );
}

const conditionText = ({ attribute, operator, text }: Condition): VNode =>
  <div><code>{visibleName(attribute)}</code> <span class="hint">{t(`operator-${operator}`)}</span> <bdi>{visibleName(text)}</bdi></div>;

const RULES: ListKind<Rule, Draft> = {
  list: "routing-rules",
  icon: Split,
  ordered: true,
  idOf: (rule) => rule.name ?? "",
  nameOf: (rule) => visibleName(rule.name),
  columns: (policy) => [
    { label: t("name"), cell: (rule) => <Named name={rule.name ?? ""} /> },
    { label: t("rule-when"), cell: (rule) => (conditionsOf(rule.when).length > 0 ? conditionsOf(rule.when).map(conditionText) : t("always")) },
    {
      label: t("rule-then"),
      cell: (rule) => (
        <>
          {rule.queue && <div>{t("send-to", { queue: queueLabel(policy, rule.queue) })}</div>}
          {rule.class && <div>{t("priority-is", { name: visibleName(rule.class) })}</div>}
          {rule.skills_from && <div>{t("skills-from-is", { name: visibleName(rule.skills_from) })}</div>}
          <LevelBadges levels={rule.skills} />
        </>
      ),
    },
  ],
  draftOf(rule) {
    const { when, ...rest } = rule ?? {};
    return { ...rest, conditions: rule ? conditionsOf(when) : [{ operator: "is" }] };
  },
  itemOf({ conditions, ...rule }) {
    if (!rule.queue && !rule.class && !rule.skills && !rule.skills_from) throw new Refusal(() => t("rule-does-nothing"));
    return { ...rule, name: rule.name?.trim(), when: whenOf(conditions) };
  },
  Fields: RuleFields,
};

export const Rules = (props: PageProps): VNode => <Elements kind={RULES} at={["rules"]} {...props} />;
