// Surveys: what customers are asked after a conversation, by queue.

import { Smile } from "lucide-preact";
import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { Badge } from "../../ui/feedback";
import { binder, CheckField, NumberField, type PageProps, Refusal, Section, SelectField } from "../form";
import { Named } from "../team/list";
import { Elements, type FieldsProps, type ListKind } from "./elements";
import { t } from "./messages";
import { queueOptions } from "./names";
import { type Policy, queueLabel } from "./policy";

type Survey = Schemas["SurveyDefinition"];

const QUESTIONS = ["solved", "satisfied", "recommends"] as const;
const ALL_OTHERS = "*";

const nameOf = ({ queue = ALL_OTHERS }: Survey, policy: Policy): string => (queue === ALL_OTHERS ? t("other-queues") : queueLabel(policy, queue));

function SurveyFields({ draft, set, policy, isNew }: FieldsProps<Survey>): VNode {
  const bind = binder(draft, set, "", "");
  const { asks } = draft;
  return (
    <>
      <Section title={t("survey-who")}>
        <div class="fields">
          <SelectField label={t("queue")} disabled={!isNew} options={queueOptions(policy, "").with(0, [ALL_OTHERS, t("other-queues")])} {...bind("queue")} />
          <NumberField label={t("survey-percent")} min={0} max={100} placeholder="100" {...bind("percent")} />
        </div>
      </Section>
      <Section title={t("questions")}>
        {QUESTIONS.map((question) => (
          <CheckField
            label={t(`question-${question}`)} hint={t(`question-${question}-hint`)} name={question} value={asks.includes(question)}
            set={(on) => bind("asks").set(on ? [...asks, question] : asks.filter((one) => one !== question))}
          />
        ))}
      </Section>
    </>
  );
}

const SURVEYS: ListKind<Survey> = {
  list: "surveys",
  icon: Smile,
  idOf: ({ queue = ALL_OTHERS }) => queue,
  nameOf,
  columns: (policy) => [
    { label: t("queue"), cell: (survey) => <Named name={nameOf(survey, policy)} /> },
    { label: t("questions"), cell: ({ asks }) => <div class="entry-chips">{asks.map((one) => <Badge>{t(`question-${one}`)}</Badge>)}</div> },
    { label: t("survey-who"), cell: ({ percent = 100 }) => t("share-asked", { percent }) },
  ],
  draftOf: (survey) => ({ queue: ALL_OTHERS, asks: ["solved", "satisfied"], ...survey }),
  itemOf(survey) {
    if (survey.asks.length === 0) throw new Refusal(() => t("no-questions"));
    return survey;
  },
  Fields: SurveyFields,
};

export const Surveys = (props: PageProps): VNode => <Elements kind={SURVEYS} at={["surveys"]} {...props} />;
