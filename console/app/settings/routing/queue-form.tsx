// The form for one queue.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { visibleName } from "../../lib/text";
import { Field } from "../../ui/layout";
import { Advanced, binder, CheckField, DurationField, Editor, NumberField, type Option, Section, SelectField, TextField } from "../form";
import { listHandOverQueues } from "../resources/api";
import { followPeopleQueue } from "../resources/kinds/ai-queue";
import { AddPart, FormPage, Part, type Place } from "../team/list";
import { type Agent, AI_SKILL } from "../team/roster";
import { t } from "./messages";
import { identifierOf, LabelFields, queueOptions } from "./names";
import { changePolicy, type Policy, type Queue, queueLabel, same } from "./policy";
import { queueChanges, type QueueDraft, queueDraft, withHours, workflowOf } from "./queue-draft";
import { PEOPLE_ONLY, Steps } from "./steps";

const SELECTIONS = ["longest-idle", "round-robin", "best-skilled", "least-skilled", "least-loaded", "random"];
const CLOSED = ["refuse", "wait", "overflow"] as const;
const CODES_MAX = 15;
/** What only an asynchronous queue has. */
const LIVE = { async: undefined, assignee_wait: undefined, auto_close_after: undefined, assign_mail: undefined, team_access: undefined, mail_quiet_after: undefined };

interface PartProps {
  policy: Policy;
  queue: Queue;
  set(queue: Queue): void;
}

function Mode({ queue, set }: Omit<PartProps, "policy">): VNode {
  return (
    <fieldset class="entry-group">
      <legend>{t("field-async")}</legend>
      <div class="fields queue-modes">
        {(["live", "async"] as const).map((mode) => (
          <Field label={t(`mode-${mode}`)} hint={t(`mode-${mode}-hint`)}>
            <input
              type="radio" name="mode" value={mode} checked={!!queue.async === (mode === "async")}
              onChange={() => set(mode === "async" ? { ...queue, async: true } : { ...queue, ...LIVE })}
            />
          </Field>
        ))}
      </div>
    </fieldset>
  );
}

/** How agents keep conversations, and when those close by themselves. */
function Workflow({ policy, queue, set }: PartProps): VNode {
  const bind = binder(queue, set);
  const { auto_close_after: after, quiet_after: quietAfter } = queue;
  const mode = after === undefined ? "" : after === "never" ? "never" : "after";
  const modes: Option[] = [["never", t("never")], ["after", t("auto-close-after")], ["", t("auto-close-idle", { time: policy.idle_close_after ?? "48h" })]];
  return (
    <>
      <div class="fields">
        <DurationField label={t("field-assignee_wait")} hint={t("hint-assignee_wait")} placeholder="2min" {...bind("assignee_wait")} />
        <DurationField
          label={t("field-quiet_after")} hint={t("hint-quiet_after")} placeholder={t("never")} {...bind("quiet_after")}
          set={(time) => set({ ...queue, quiet_after: time, mail_quiet_after: time && queue.mail_quiet_after })}
        />
        {quietAfter && <DurationField label={t("field-mail_quiet_after")} placeholder={quietAfter} {...bind("mail_quiet_after")} />}
      </div>
      <div class="fields">
        <SelectField
          label={t("field-auto_close")} hint={t("hint-auto_close")} name="auto_close" options={modes} value={mode}
          set={(chosen) => bind("auto_close_after").set(chosen === "after" ? "24h" : chosen || undefined)}
        />
        {mode === "after" && <DurationField label={t("field-auto_close_after")} {...bind("auto_close_after")} set={(time = "24h") => bind("auto_close_after").set(time)} />}
      </div>
      <CheckField label={t("field-assign_mail")} {...bind("assign_mail")} set={(on) => bind("assign_mail").set(on || undefined)} />
      <CheckField label={t("field-team_access")} {...bind("team_access")} set={(on) => bind("team_access").set(on || undefined)} />
    </>
  );
}

function Availability({ policy, queue, set }: PartProps): VNode {
  const bind = binder(queue, set);
  const schedules: Option[] = [["", t("always-open")], ...(policy.hours ?? []).map(({ name }): Option => [name, visibleName(name)])];
  return (
    <Section title={t("availability")}>
      <div class="fields">
        <SelectField
          label={t("field-hours")} hint={policy.hours?.length ? undefined : t("no-schedule-hint")} options={schedules} {...bind("hours")}
          set={(hours) => set(withHours(queue, hours))}
        />
        {queue.hours && (
          <SelectField
            label={t("field-closed")} name="closed" options={CLOSED.map((one) => [one, t(`closed-${one}`)])} value={queue.closed ?? "refuse"}
            set={(closed) => set({ ...queue, closed: closed as Queue["closed"] })}
          />
        )}
      </div>
      <div class="fields">
        <SelectField
          label={t("field-overflow")} hint={t("overflow-hint")} options={queueOptions(policy, t("no-overflow"), queue.name)} required={queue.closed === "overflow"}
          {...bind("overflow")} set={(overflow) => set({ ...queue, overflow, overflow_wait_over: overflow && queue.overflow_wait_over })}
        />
        {queue.overflow && <DurationField label={t("field-overflow_wait_over")} placeholder={t("never")} {...bind("overflow_wait_over")} />}
        <NumberField label={t("field-length_max")} min={1} placeholder="100000" {...bind("length_max")} />
        <NumberField label={t("field-outbound_reserve")} hint={t("hint-outbound_reserve")} min={0} placeholder="0" {...bind("outbound_reserve")} />
      </div>
    </Section>
  );
}

function OwnDispositions({ desk, set }: { desk: QueueDraft["desk"]; set(desk: QueueDraft["desk"]): void }): VNode {
  const codes = desk.wrap_up ?? [];
  const change = (changed: typeof codes): void => set({ ...desk, wrap_up: changed.length > 0 ? changed : undefined });
  return (
    <fieldset class="entry-group">
      <legend>{t("own-dispositions")}</legend>
      <p class="hint">{t("own-dispositions-hint")}</p>
      {codes.map((code, at) => (
        <Part label={t("disposition-number", { number: at + 1 })} remove={() => change(codes.toSpliced(at, 1))}>
          <LabelFields required prefix={`code-${at}-`} value={code} set={(changed) => change(codes.with(at, changed))} />
        </Part>
      ))}
      {codes.length < CODES_MAX && <AddPart id="add-disposition" label={t("add-dispositions")} add={() => change([...codes, { code: "", en: "" }])} />}
    </fieldset>
  );
}

interface QueueFormProps {
  policy: Policy;
  agents: Agent[];
  /** Undefined for a new queue. */
  entry?: Queue;
  writable: boolean;
  place: Place;
  saved(): Promise<void>;
}

export function QueueForm({ policy, agents, entry, writable, place, saved }: QueueFormProps): VNode {
  const [{ first, warned }] = useState(() => {
    // AI agents serve a new queue only if somebody chooses that.
    const step = policy.skills?.includes(AI_SKILL) ? [{ name: "people", who: PEOPLE_ONLY }] : undefined;
    return { first: queueDraft(policy, entry ?? { name: "", ...workflowOf(policy), step }), warned: new Set<string>() };
  });
  const [draft, setDraft] = useState(first);
  const { queue, desk } = draft;
  const setQueue = (changed: Queue): void => setDraft({ ...draft, queue: changed });
  const setDesk = (changed: QueueDraft["desk"]): void => setDraft({ ...draft, desk: changed });
  const [bind, bindDesk] = [binder(queue, setQueue), binder(desk, setDesk)];
  const duration = (key: "offer_timeout" | "wrap_up" | "overdue_after" | "gives_up_after", placeholder: string): VNode =>
    <DurationField label={t(`field-${key}`)} hint={t.has(`hint-${key}`) ? t(`hint-${key}`) : undefined} placeholder={placeholder} {...bind(key)} />;
  const title = entry ? queueLabel(policy, entry.name) : t("add-queue");
  async function save(): Promise<void> {
    const isFollowed = !!entry && (await listHandOverQueues()).includes(entry.name);
    await changePolicy((now) => [...queueChanges(now, entry && first, draft, warned), ...(isFollowed ? followPeopleQueue({ ...now }, { ...first.queue }, { ...queue }) : [])]);
    await saved();
  }
  return (
    <FormPage title={title} back={t("tab-queues")} place={place}>
      <Editor title={title} writable={writable} dirty={!same(first, draft)} save={save} close={place.close}>
        <Section title={t("basics")}>
          <div class="fields"><LabelFields required={!queue.name} placeholder={queue.name} value={desk} set={setDesk} /></div>
          <Mode queue={queue} set={setQueue} />
          <CheckField
            label={t("make-default")} name="default" disabled={first.isDefault} value={draft.isDefault} set={(isDefault) => setDraft({ ...draft, isDefault })}
          />
        </Section>
        <Section title={t("field-step")} lead={t("steps-lead")}>
          <Steps steps={queue.step ?? []} set={bind("step").set} skills={policy.skills ?? []} agents={agents} />
        </Section>
        <Availability policy={policy} queue={queue} set={setQueue} />
        <Section title={t("times")} lead={t("times-lead")}>
          <div class="fields">
            <NumberField label={t("field-answer_percent")} min={1} max={100} placeholder="80" {...bindDesk("answer_percent")} />
            <DurationField label={t("field-answer_within")} placeholder="20s" {...bindDesk("answer_within")} />
            <DurationField label={t("field-mail_answer_within")} placeholder={draft.desk.answer_within ?? "20s"} {...bindDesk("mail_answer_within")} />
          </div>
          <div class="fields">{duration("offer_timeout", "20s")}{duration("wrap_up", "0s")}</div>
          <div class="fields">{duration("overdue_after", t("never"))}{duration("gives_up_after", t("never"))}</div>
          {queue.async && <Workflow policy={policy} queue={queue} set={setQueue} />}
        </Section>
        <Advanced id="queue-advanced">
          <div class="fields">
            <TextField
              label={t("identifier")} hint={t("identifier-hint")} bytes={64} disabled={!!entry} placeholder={identifierOf(desk)}
              required={!identifierOf(desk)} {...bind("name")} set={(name = "") => setQueue({ ...queue, name })}
            />
            <SelectField label={t("field-selection")} options={[["", t("default")], ...SELECTIONS.map((one): Option => [one, t(`selection-${one}`)])]} {...bind("selection")} />
          </div>
          <div class="fields">
            <NumberField label={t("field-offer_to")} min={1} max={50} placeholder="1" {...bind("offer_to")} />
            <NumberField label={t("field-per_agent_max")} min={1} placeholder={t("no-limit")} {...bind("per_agent_max")} />
          </div>
          <CheckField label={t("field-exclusive")} {...bind("exclusive")} set={(on) => bind("exclusive").set(on || undefined)} />
          <CheckField label={t("field-transfer")} name="transfer" value={desk.transfer ?? true} set={(on) => bindDesk("transfer").set(on ? undefined : false)} />
          <OwnDispositions desk={desk} set={setDesk} />
        </Advanced>
      </Editor>
    </FormPage>
  );
}
