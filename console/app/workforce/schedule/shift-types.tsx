// Shift types with their breaks, and the rules that hold for everybody.

import { Copy, Plus, Trash2 } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { percent } from "../../lib/format";
import { visibleName } from "../../lib/text";
import { binder, CheckField, Editor, NumberField, type Option, Section, SelectField, TextField } from "../../settings/form";
import { Button, IconButton } from "../../ui/button";
import { Card, Page } from "../../ui/layout";
import { LengthField, Rows, STEP_MIN, TimeField } from "./fields";
import { t } from "./messages";
import { renamed, type Settings, type ShiftType } from "./model";
import { type SettingsProps, WithSettings } from "./settings";

type Break = NonNullable<ShiftType["breaks"]>[number];

const BREAK: Break = { kind: "break", earliest_min: 90, latest_min: 150, length_min: 15, is_paid: true };
const MEAL: Break = { kind: "meal", earliest_min: 210, latest_min: 300, length_min: 30, is_paid: false };
const OFFICE = { earliest: "08:00", latest: "10:00", every_min: 30, length_min: 510, breaks: [BREAK, MEAL] };

export function TypeFields({ type, change, at }: { type: ShiftType; change(type: ShiftType): void; at: number }): VNode {
  const pointer = `/settings/shift_types/${at}`;
  const bind = binder(type, change, `${at}.`, pointer);
  const kinds: Option[] = [["break", t("activity-break")], ["meal", t("activity-meal")]];
  return (
    <>
      <div class="fields schedule-fields">
        <TextField label={t("name")} required {...bind("name")} />
        <LengthField label={t("length")} hint={t("length-hint")} min={30} max={1200} required {...bind("length_min")} />
        <TimeField label={t("earliest")} required {...bind("earliest")} />
        <TimeField label={t("latest")} required {...bind("latest")} />
        <NumberField label={t("every")} min={5} max={1440} required {...bind("every_min")} />
        <NumberField label={t("agents-max")} min={1} placeholder={t("no-limit")} {...bind("agents_max")} />
      </div>
      <Rows title={t("breaks")} hint={t("breaks-hint")} add={t("add-break")} fresh={() => BREAK} {...bind("breaks")}>
        {(one, changeOne, place) => {
          const of = binder(one, changeOne, `${at}.breaks.${place}.`, `${pointer}/breaks/${place}`);
          const before: Break | undefined = type.breaks[place - 1];
          // A field that is empty for the moment limits nothing.
          const [first, last] = [(before && before.latest_min + before.length_min) || STEP_MIN, (type.length_min ?? 1200) - (one.length_min ?? 0) - STEP_MIN];
          return (
            <>
              <SelectField label={t("kind")} options={kinds} {...of("kind")} set={(kind) => changeOne({ ...one, kind: kind as Break["kind"] })} />
              <NumberField label={t("minutes")} min={5} max={720} required {...of("length_min")} />
              <LengthField label={t("break-earliest")} min={first} max={last} required {...of("earliest_min")} />
              <LengthField label={t("break-latest")} min={one.earliest_min ?? first} max={last} required {...of("latest_min")} />
              <CheckField label={t("paid")} {...of("is_paid")} />
            </>
          );
        }}
      </Rows>
    </>
  );
}

function RuleFields({ rules, change, measured }: { rules: Settings["rules"]; change(rules: Settings["rules"]): void; measured?: number | null }): VNode {
  const bind = binder(rules, change, "", "/settings/rules");
  const absence = bind("absence");
  return (
    <Section id="rules" title={t("rules")} lead={t("rules-lead")}>
      <div class="fields">
        <NumberField label={t("rest")} min={0} max={48} fraction required {...bind("rest_hours")} />
        <NumberField label={t("shifts-a-week")} min={1} max={7} required {...bind("shifts_a_week")} />
        <NumberField label={t("absence")} hint={typeof measured === "number" ? t("absence-measured", { share: percent(measured) }) : t("absence-hint")} min={0} max={90} fraction
          {...absence} value={absence.value && Number((absence.value * 100).toPrecision(10))} set={(typed) => absence.set(typed && typed / 100)} />
      </div>
      <CheckField label={t("same-start")} {...bind("same_start")} />
      <CheckField label={t("days-off-together")} {...bind("days_off_together")} />
    </Section>
  );
}

/** `was` is the saved name, by which people's preferences and rotations know the type. */
type Entry = { type: ShiftType; was?: string };

function Form({ settings, measured_absence, save }: SettingsProps): VNode {
  const [draft, setDraft] = useState<{ entries: Entry[]; rules: Settings["rules"] }>();
  const { entries, rules } = draft ?? { entries: settings.shift_types.map((type): Entry => ({ type, was: type.name })), rules: settings.rules };
  const setEntries = (changed: Entry[]): void => setDraft({ entries: changed, rules });
  function add(like: Omit<ShiftType, "name">): void {
    let number = entries.length + 1;
    const name = (): string => `${t("shift")} ${number}`;
    while (entries.some(({ type }) => type.name === name())) number += 1;
    setEntries([...entries, { type: { ...like, name: name() } }]);
  }
  async function submit(): Promise<void> {
    const names = new Map(entries.flatMap(({ type, was }) => (was ? [[was, type.name] as const] : [])));
    await save({ shift_types: entries.map(({ type }) => type), rules, people: settings.people.map((terms) => renamed(terms, names)) });
    setDraft(undefined);
  }
  const actions = (at: number): VNode => (
    <>
      <IconButton icon={Copy} label={t("duplicate")} onClick={() => add(entries[at].type)} />
      <IconButton icon={Trash2} label={t("remove")} disabled={entries.length === 1} onClick={() => setEntries(entries.toSpliced(at, 1))} />
    </>
  );
  return (
    <Editor title={t("shift-types")} save={submit} dirty={!!draft} actions={<Button id="add-type" icon={Plus} onClick={() => add(OFFICE)}>{t("add-type")}</Button>}>
      {entries.map((entry, at) => (
        <Card title={visibleName(entry.type.name) || t("shift")} actions={actions(at)}>
          <TypeFields type={entry.type} at={at} change={(type) => setEntries(entries.with(at, { ...entry, type }))} />
        </Card>
      ))}
      <RuleFields rules={rules} measured={measured_absence} change={(changed) => setDraft({ entries, rules: changed })} />
    </Editor>
  );
}

export const ShiftTypesPage = (): VNode => <Page title={t("shift-types")} lead={t("shift-types-lead")}><WithSettings view={Form} /></Page>;
