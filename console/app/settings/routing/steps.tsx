// Who serves a queue: steps that ask for less as a customer waits, each with the agents who fit it today.

import { ArrowUp, Trash2 } from "lucide-preact";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { IconButton } from "../../ui/button";
import { binder, CheckField, DurationField, SelectField, TextField } from "../form";
import { Faces } from "../team/faces";
import { LevelsField } from "../team/levels";
import { AddPart } from "../team/list";
import { type Agent, AI_SKILL } from "../team/roster";
import { eligible } from "./eligible";
import { t } from "./messages";
import { named, type Step } from "./policy";
import "./routing.css";

export const PEOPLE_ONLY = `not ${AI_SKILL}`;
const SKIPS = ["no-seat", "no-ready-agent", "no-free-agent", "never"];
const STEPS_MAX = 16;

interface StepsProps {
  steps: Step[];
  set(steps: Step[]): void;
  skills: string[];
  agents: Agent[];
}

function StepCard({ at, steps, set, skills, agents }: StepsProps & { at: number }): VNode {
  const step = steps[at];
  const bind = binder(step, (changed) => set(steps.with(at, changed)), `step-${at}-`);
  const [fitting, isLast] = [eligible(agents, [step]), at === steps.length - 1];
  const isPlain = !step.who || step.who === PEOPLE_ONLY;
  // An expression is never hidden, and its field does not close while it is being emptied.
  const hadExpression = useRef(false);
  hadExpression.current ||= !isPlain;
  const title = t(at > 0 ? "step-then" : isLast ? "step-only" : "step-first");
  return (
    <li class="queue-step stack" data-step={at}>
      <div class="row">
        <h3>{title}</h3>
        <div class="grow queue-step-agents">{fitting && <Faces agents={fitting} none={t("nobody-fits")} />}</div>
        {at > 0 && <IconButton small icon={ArrowUp} data-up label={t("move-up")} onClick={() => set(steps.toSpliced(at - 1, 2, step, steps[at - 1]))} />}
        <IconButton small icon={Trash2} data-remove-step label={t("step-remove")} onClick={() => set(steps.toSpliced(at, 1))} />
      </div>
      <LevelsField label={t("step-requires")} skills={skills.filter((skill) => skill !== AI_SKILL || step.who !== PEOPLE_ONLY)} {...bind("requires")} />
      {skills.includes(AI_SKILL) && isPlain && (
        <CheckField label={t("people-only")} name={`step-${at}-people`} value={!!step.who} set={(on) => bind("who").set(on ? PEOPLE_ONLY : undefined)} />
      )}
      {!isLast && (
        <div class="fields">
          <DurationField label={t("step-lasts")} required placeholder="30s" {...bind("lasts")} />
          <SelectField label={t("step-skip")} options={[["", t("default")], ...SKIPS.map((one) => [one, t(`skip-${one}`)] as const)]} {...bind("skip_if")} />
        </div>
      )}
      <details open={hadExpression.current || undefined}>
        <summary>{t("step-more")}</summary>
        <div class="fields">
          <TextField label={t("step-name")} required bytes={64} {...bind("name")} />
          <TextField label={t("step-who")} hint={t("step-who-hint")} {...bind("who")} />
        </div>
      </details>
    </li>
  );
}

export function Steps(props: StepsProps): VNode {
  const { steps, set, agents } = props;
  function add(): void {
    let number = steps.length + 1;
    while (named(steps, `step-${number}`)) number += 1;
    set([...steps, { name: `step-${number}`, who: steps.at(-1)?.who === PEOPLE_ONLY ? PEOPLE_ONLY : undefined }]);
  }
  return (
    <>
      {steps.length === 0
        ? <div class="row"><b>{t("any-agent")}</b><Faces agents={eligible(agents) ?? []} none={t("no-agents")} /></div>
        : <ol class="queue-steps stack">{steps.map((_, at) => <StepCard {...props} at={at} />)}</ol>}
      {steps.length < STEPS_MAX && <AddPart id="add-step" label={t(steps.length > 0 ? "step-add" : "step-add-first")} add={add} />}
    </>
  );
}
