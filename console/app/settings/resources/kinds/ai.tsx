// An AI agent: what it knows, where it answers and hands over, and its models.

import { Bot } from "lucide-preact";
import type { VNode } from "preact";
import { may } from "../../../api/session";
import { TryQuestion } from "../../../knowledge/try";
import { hrefOf } from "../../../lib/route";
import { visibleName } from "../../../lib/text";
import { binder, CheckField, LinesField, plain, Section, TextField } from "../../form";
import { ActionField, type AnswerAction } from "../answer-action";
import { changePolicy, listAiAgents, queueOptions, type Surroundings } from "../api";
import { type Form, useForm } from "../context";
import { DocumentRows } from "../document";
import { type Draft, draftOf, randomSecret, type Resource } from "../draft";
import { FileList } from "../files";
import { Part, Question, Switched } from "../groups";
import { getAt, listOf, type Table, tableOf, textOf, textsOf } from "../json";
import type { Listing } from "../list";
import { t } from "../messages";
import { Setting } from "../setting";
import { aiQueuesOf, prepareRouting, restoreDefaultQueue } from "./ai-queue";
import { AiReplay } from "./ai-replay";

/** The FAQ that is written in this form. Uploaded ones are kept as they are. */
const OWN_FAQ = "answers.toml";

interface Entry extends AnswerAction {
  questions?: string[];
  answer?: string;
  person?: boolean;
}

const newEntry = (): Table => ({ id: `answer-${randomSecret(6).toLowerCase()}` });

const hasAiAgent = (resources: Resource[]): boolean => resources.some(({ kind }) => kind === "ai");

/** An uploaded file takes the place of answers that are all still blank. */
function withoutBlankAnswers(draft: Draft): Draft {
  const isBlank = (row: unknown): boolean => Object.entries(tableOf(row)).every(([key, value]) => key === "id" || !value);
  const own = draft.documents[OWN_FAQ];
  if (!own || !listOf(own.entry).every(isBlank)) return draft;
  return { ...draft, settings: { ...draft.settings, faq: textsOf(draft.settings.faq).filter((name) => name !== OWN_FAQ) } };
}

function Answers(): VNode {
  const form = useForm();
  const files = textsOf(form.get("/faq"));
  const changed = (rows: number): void => form.set("/faq", rows === 0 ? files.filter((name) => name !== OWN_FAQ) : [...new Set([...files, OWN_FAQ])]);
  const title = (row: Table, number: number): string => visibleName(textsOf(row.questions)[0]) || t("answer-numbered", { number });
  return (
    <Section id="ai-answers" title={t("ai-answers")} lead={<>{t("ai-answers-hint")} <a href={hrefOf(["settings", "faq"])}>{t("ai-shared-faq")}</a></>}>
      <div class="fields">
        {!form.disabled && (
          <DocumentRows file={OWN_FAQ} list="entry" title={title} addLabel={t("answer-add")} first={newEntry} changed={changed} isUsed={files.includes(OWN_FAQ)}>
            {(row, set, index) => {
              const bind = binder<Entry>(row, (entry) => set({ ...entry }), `entry-${index}-`);
              return (
                <>
                  <LinesField label={t("answer-questions")} hint={t("answer-questions-hint")} required wide={false} {...bind("questions")} />
                  <TextField label={t("answer-text")} rows={3} required={!row.tool && !row.form} wide={false} bytes={3072} {...bind("answer")} />
                  <ActionField name={`entry-${index}-starts`} resources={form.resources} value={row} set={(action) => set({ ...row, ...action })} />
                  <CheckField label={t("answer-person")} wide {...bind("person")} />
                </>
              );
            }}
          </DocumentRows>
        )}
        <FileList at="/faq" label={t("ai-files")} hint={t("ai-files-hint")} accept=".csv,.toml" except={form.disabled ? undefined : OWN_FAQ} added={withoutBlankAnswers} />
      </div>
    </Section>
  );
}

function Reach(): VNode {
  const { policy, disabled, resources, saved } = useForm();
  const queues = aiQueuesOf(policy);
  const labels = queueOptions(policy).filter(([name]) => queues.includes(name)).map(([, label]) => label);
  const isDefault = queues.includes(String(policy.default_queue));
  return (
    <>
      <p class="form-wide" id="ai-queues">{queues.length === 0 ? t("ai-queue-new") : t(isDefault ? "ai-queue-default" : "ai-queue-some", { queues: labels.join(", ") })}</p>
      {!saved && !hasAiAgent(resources) && <p class="hint form-wide">{t("ai-other-queues")}</p>}
      {!isDefault && !disabled && may("write_policy") && <Question choice="first" name="answers-first" label="ai-first" />}
    </>
  );
}

const baseAddress = (typed: string): string => plain(typed).replace(/\/(chat\/completions\/?)?(?=\?|$)/, "");

function Endpoint({ at }: { at: string }): VNode {
  const hasPreset = !!useForm().get(`${at}/provider`);
  return (
    <>
      <Setting at={`${at}/address`} label="model-address" required={!hasPreset} placeholder={hasPreset ? t("default") : "https://api.example.com/v1"} tidy={baseAddress} />
      <Setting at={`${at}/model`} label="model-name" required tidy={plain} />
      <Setting at={`${at}/key_file`} label="model-key" />
    </>
  );
}

const More = ({ resources }: { resources: Resource[] }): VNode | null => (resources.length > 0 ? <TryQuestion agents={resources.map(({ name }) => name)} /> : null);

const Fields = (): VNode => (
  <>
    <Answers />
    <Part id="conversations">
      <Reach />
      <Setting at="/mode" label="ai-mode" />
      <Setting at="/people" label="ai-people" required />
      <Setting at="/silence_minutes" label="ai-silence" />
      <Setting at="/greeting/en" label="ai-greeting-en" rows={2} />
      <Setting at="/greeting/zh" label="ai-greeting-zh" rows={2} />
    </Part>
    <Part id="ai-model">
      <Switched at="/model" label="model-use">
        <Setting at="/model/provider" label="key-provider" unset={t("model-other-provider")} />
        <Endpoint at="/model" />
        <Setting at="/model/mode" label="model-mode" />
        <Setting at="/tone" label="ai-tone" />
        <Setting at="/instructions" label="ai-instructions" rows={4} />
      </Switched>
    </Part>
    <Part id="ai-embeddings">
      <Switched at="/embeddings" label="embeddings-use"><Endpoint at="/embeddings" /></Switched>
    </Part>
    <Part id="ai-vision">
      <Switched at="/vision" label="vision-use"><Endpoint at="/vision" /></Switched>
    </Part>
    <AiReplay />
  </>
);

function start({ policy, resources }: Surroundings): Draft {
  const [ai, names] = [aiQueuesOf(policy), listOf(policy.queue).map((queue) => getAt(queue, "/name"))];
  const people = [policy.default_queue, ...names].find((name) => !ai.includes(String(name)));
  // The queue alone proves nothing: a refused save or a deleted AI agent leaves it behind.
  const isFirst = (ai.length === 0 || !hasAiAgent(resources)) && !ai.includes(String(policy.default_queue)) && may("write_policy");
  return { ...draftOf({ faq: [OWN_FAQ], people }, { [OWN_FAQ]: { entry: [newEntry()] } }), choices: isFirst ? { first: true } : {} };
}

async function beforeSave({ saved, draft, resources }: Form): Promise<undefined> {
  const labels = saved ? undefined : { en: t("ai-queue-en"), zh: t("ai-queue-zh") };
  if (may("write_policy")) await changePolicy((policy) => prepareRouting(policy, draft.settings, !saved && !hasAiAgent(resources), labels));
}

async function afterSave({ draft }: Form): Promise<void> {
  if (draft.choices.first) await changePolicy((policy) => aiQueuesOf(policy).slice(0, 1).map((value) => ({ path: "/default_queue", value })));
}

async function afterDelete({ settings }: Resource): Promise<void> {
  if ((await listAiAgents())?.length === 0) await changePolicy((policy) => restoreDefaultQueue(policy, String(settings.people)));
}

export const aiAgents: Listing = {
  id: "ai",
  icon: Bot,
  kinds: {
    ai: {
      Fields, beforeSave, afterSave, afterDelete,
      fileOnly: ["/trust", "/learns"],
      testable: ({ saved, policy }) => !!saved || aiQueuesOf(policy).length > 0,
      summary: (settings) => [t(`option-${settings.mode ?? "alone"}`), textOf(getAt(settings, "/model/model"))].filter(Boolean).join(" · "),
    },
  },
  variants: [{ id: "ai", kind: "ai", icon: Bot, name: "Assistant", start }],
  More,
};
