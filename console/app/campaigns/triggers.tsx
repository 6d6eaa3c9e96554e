// The rules that add a row when a contact or a ticket ends.

import type { VNode } from "preact";
import { CheckField, NumberField, type Option, Section, SelectField, TextField } from "../settings/form";
import { AddPart, Part } from "../settings/team/list";
import { t as transcript } from "../transcript/sentences";
import { type Bind, Choices, coded, SecondsField } from "./fields";
import { t } from "./messages";

const TRIGGERS_MAX = 8;
const EXITS = [
  "served", "abandoned_waiting", "abandoned_with_bot", "abandoned_in_menu", "customer_left", "timed_out", "callback_declined", "callback_not_reached",
  "refused", "failed", "cancelled", "missed", "not_connected",
];

export function Triggers({ bind, queues, accounts, dispositions }: { bind: Bind; queues: Option[]; accounts: Option[]; dispositions: Option[] }): VNode {
  const { value, set } = bind<object[]>("/triggers");
  const triggers = value ?? [];
  return (
    <Section title={t("triggers")} lead={t("triggers-lead")}>
      {triggers.map((_, index) => {
        const at = `/triggers/${index}`;
        return (
          <Part label={t("trigger-number", { number: index + 1 })} remove={() => set(triggers.toSpliced(index, 1))}>
            <SelectField options={coded("on", ["contact_ended", "ticket_closed"])} {...bind(`${at}/on`)} />
            <SecondsField placeholder="0s" {...bind(`${at}/delay_s`)} />
            <NumberField min={0} max={365} placeholder="1" {...bind(`${at}/once_per_days`)} />
            <Choices options={queues} {...bind(`${at}/queues`)} />
            <Choices options={accounts} {...bind(`${at}/accounts`)} />
            <Choices options={EXITS.map((exit) => [exit, transcript(`outcome-${exit}`)])} {...bind(`${at}/exits`)} />
            <Choices options={dispositions} {...bind(`${at}/dispositions`)} />
            <div class="fields form-wide"><TextField {...bind(`${at}/address_attribute`)} /><TextField {...bind(`${at}/consent`)} /></div>
          </Part>
        );
      })}
      {triggers.length < TRIGGERS_MAX && <AddPart id="add-trigger" label={t("add-trigger")} add={() => set([...triggers, { on: "contact_ended", exits: ["served"] }])} />}
      {triggers.length === 0 && <CheckField {...bind("/continuous")} />}
    </Section>
  );
}
