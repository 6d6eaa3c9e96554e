// Chooses the tool or guided form that an answer starts.

import type { VNode } from "preact";
import { visibleName } from "../../lib/text";
import { type Option, SelectField } from "../form";
import type { Resource } from "./draft";
import { t } from "./messages";

/** At most one of the two is set. */
export interface AnswerAction {
  tool?: string;
  form?: string;
}

const KINDS = ["tool", "form"] as const;

export const actionText = (action: AnswerAction): string =>
  KINDS.filter((kind) => action[kind]).map((kind) => t(`answer-starts-${kind}`, { name: visibleName(action[kind]) })).join();

const keyOf = ({ tool, form }: AnswerAction): string => (tool ? `tool:${tool}` : form ? `form:${form}` : "");

export function ActionField({ name, resources, value, set }: { name: string; resources: Resource[]; value: AnswerAction; set(action: AnswerAction): void }): VNode {
  const known = KINDS.flatMap((kind) => resources.filter((one) => one.kind === kind).map((one): AnswerAction => ({ [kind]: one.name })));
  const actions = new Map([{}, ...known, value].map((action): [string, AnswerAction] => [keyOf(action), action]));
  const options = [...actions].map(([key, action]): Option => [key, actionText(action) || t("answer-starts-nothing")]);
  const choose = (key = ""): void => set({ tool: actions.get(key)?.tool, form: actions.get(key)?.form });
  return <SelectField label={t("answer-starts")} hint={t("answer-starts-hint")} name={name} options={options} value={keyOf(value)} set={choose} />;
}
