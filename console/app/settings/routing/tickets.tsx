// Ticket kinds: where follow-up work waits, and when it is due.

import { Ticket } from "lucide-preact";
import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { visibleName } from "../../lib/text";
import { binder, DurationField, NumberField, type PageProps, Section, SelectField, TextField } from "../form";
import { Named } from "../team/list";
import { Elements, type FieldsProps, type ListKind } from "./elements";
import { t } from "./messages";
import { classOptions, queueOptions, spoken } from "./names";
import { queueLabel } from "./policy";

type TicketKind = Schemas["TicketKindDefinition"];

const DEFAULT_DUE = "24h";

function TicketFields({ draft, set, policy, isNew }: FieldsProps<TicketKind>): VNode {
  const bind = binder(draft, set, "", "");
  return (
    <>
      <Section title={t("basics")}>
        <div class="fields">
          <TextField label={t("name")} hint={t("fixed-name")} required pattern=".*\S.*" bytes={64} disabled={!isNew} {...bind("name")} />
          <SelectField label={t("queue")} required options={queueOptions(policy, t("choose"))} {...bind("queue")} />
          <SelectField label={t("priority")} options={classOptions(policy, t("default"))} {...bind("class")} />
        </div>
      </Section>
      <Section title={t("deadlines")} lead={t("times-lead")}>
        <div class="fields">
          <DurationField label={t("due")} placeholder={DEFAULT_DUE} {...bind("due")} />
          <DurationField label={t("urgent-due")} hint={t("urgent-due-hint")} {...bind("urgent_due")} />
          <DurationField label={t("warn-before")} hint={t("warn-before-hint")} {...bind("warn_before")} />
        </div>
        <div class="fields">
          <SelectField label={t("escalates-to")} options={queueOptions(policy, t("stays"), draft.queue)} {...bind("escalates_to")} />
          <NumberField label={t("reopens")} min={0} max={255} placeholder="1" {...bind("reopens")} />
        </div>
      </Section>
    </>
  );
}

const TICKETS: ListKind<TicketKind> = {
  list: "ticket-kinds",
  icon: Ticket,
  ordered: true,
  idOf: ({ name = "" }) => name,
  nameOf: ({ name }) => visibleName(name),
  columns: (policy) => [
    { label: t("name"), cell: ({ name = "" }) => <Named name={name} /> },
    { label: t("queue"), cell: ({ queue }) => queueLabel(policy, queue) },
    {
      label: t("due"),
      cell: ({ due = DEFAULT_DUE, escalates_to: late }) => <>{spoken(due)}{late && <div class="hint">{t("late-to", { queue: queueLabel(policy, late) })}</div>}</>,
    },
  ],
  draftOf: (kind, policy) => kind ?? { queue: policy.default_queue },
  itemOf: (kind) => ({ ...kind, name: kind.name?.trim() }),
  Fields: TicketFields,
};

export const Tickets = (props: PageProps): VNode => <Elements kind={TICKETS} at={["tickets"]} {...props} />;
