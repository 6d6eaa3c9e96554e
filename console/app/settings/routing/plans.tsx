// Peak plans: what queues do with new customers while the expected wait is too long.

import { Waves } from "lucide-preact";
import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { visibleName } from "../../lib/text";
import { binder, DurationField, type PageProps, Section, SelectField, TextField } from "../form";
import { AddPart, Named, Part } from "../team/list";
import { Elements, type FieldsProps, type ListKind } from "./elements";
import { t } from "./messages";
import { queueOptions, spoken } from "./names";
import { type Policy, queueLabel } from "./policy";

type Plan = Schemas["PeakPlanDefinition"];
type Rule = Schemas["PeakRuleDefinition"];

const ACTIONS: Rule["action"][] = ["callback", "message", "overflow", "ai-first"];
const RULES_MAX = 64;

const diverts = (action: Rule["action"]): boolean => action === "overflow" || action === "ai-first";
const newRule = (policy: Policy): Rule => ({ queue: policy.default_queue, wait_over: "2min", action: "callback" });

function PlanFields({ draft, set, policy, isNew }: FieldsProps<Plan>): VNode {
  const rules = draft.rule;
  const change = (rule: Rule[]): void => set({ ...draft, rule });
  function row(rule: Rule, at: number): VNode {
    const bind = binder(rule, (changed) => change(rules.with(at, changed)), `rule-${at}-`, `/rule/${at}`);
    const choose = (action: Rule["action"]): void => change(rules.with(at, { ...rule, action, to: diverts(action) ? rule.to : undefined }));
    return (
      <Part label={t("rule-number", { number: at + 1 })} remove={rules.length > 1 ? () => change(rules.toSpliced(at, 1)) : undefined}>
        <SelectField label={t("plan-queue")} required options={queueOptions(policy, t("choose"))} {...bind("queue")} />
        <DurationField label={t("plan-wait")} required {...bind("wait_over")} />
        <SelectField label={t("rule-then")} options={ACTIONS.map((one) => [one, t(`action-${one}`)])} {...bind("action")} set={(one) => choose(one as Rule["action"])} />
        {diverts(rule.action) && <SelectField label={t(`target-${rule.action}`)} required options={queueOptions(policy, t("choose"), rule.queue)} {...bind("to")} />}
      </Part>
    );
  }
  return (
    <>
      {isNew && (
        <section class="card fields">
          <TextField label={t("name")} hint={t("plan-name-hint")} required pattern="[A-Za-z0-9_\-]+" bytes={64} placeholder="double-11" {...binder(draft, set, "", "")("name")} />
        </section>
      )}
      <Section title={t("plan-rules")} lead={t("plan-rules-lead")}>
        {rules.map(row)}
        {rules.length < RULES_MAX && <AddPart id="add-rule" label={t("add-routing-rules")} add={() => change([...rules, newRule(policy)])} />}
      </Section>
    </>
  );
}

function ruleText({ queue, wait_over: wait, action, to }: Rule, policy: Policy): VNode {
  const effect = to ? t("send-to", { queue: queueLabel(policy, to) }) : t(`action-${action}`);
  return <div><span class="hint">{t("plan-condition", { queue: queueLabel(policy, queue), wait: spoken(wait) })}</span> {effect}</div>;
}

const PLANS: ListKind<Plan> = {
  list: "peak-plans",
  icon: Waves,
  idOf: ({ name = "" }) => name,
  nameOf: ({ name }) => visibleName(name),
  columns: (policy) => [
    { label: t("name"), cell: ({ name = "" }) => <Named name={name} /> },
    { label: t("plan-rules"), cell: (plan) => plan.rule.map((rule) => ruleText(rule, policy)) },
  ],
  draftOf: (plan, policy) => plan ?? { rule: [newRule(policy)] },
  itemOf: (plan) => plan,
  Fields: PlanFields,
};

export const Plans = (props: PageProps): VNode => <Elements kind={PLANS} at={["plans"]} {...props} />;
