// The form for one person's terms: hours, availability, leave, preferences and rotation.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { zone } from "../../lib/format";
import { binder, CheckField, Editor, LinesField, NumberField, SelectField, TextField } from "../../settings/form";
import { isLocal } from "../api";
import { mondayOf, today } from "../time";
import { Choices, namedOptions, Rows, TimeField, Weekdays } from "./fields";
import { t } from "./messages";
import type { Terms } from "./model";

interface TermsProps {
  first: Terms;
  /** Where the server's faults name this person. */
  pointer: string;
  types: string[];
  /** How many other people are chosen. They get the fields that are changed here. */
  others: number;
  save(changed: Partial<Terms>): Promise<void>;
  close(): void;
}

function Rotation({ terms, change, types, pointer }: { terms: Terms; change(terms: Terms): void; types: string[]; pointer: string }): VNode {
  const rotation = terms.rotation ?? { shift_types: [], from: mondayOf(today(zone)) };
  const bind = binder(rotation, (changed) => change({ ...terms, rotation: changed.shift_types.length > 0 ? changed : null }), "rotation.", `${pointer}/rotation`);
  return (
    <>
      <Rows title={t("rotation")} hint={t("rotation-hint")} add={t("add-turn")} fresh={() => types[rotation.shift_types.length % types.length]} {...bind("shift_types")}>
        {(name, set, at) => <SelectField label={t("turn", { n: at + 1 })} name={`rotation.${at}`} options={namedOptions(types)} value={name} set={(to) => to && set(to)} />}
      </Rows>
      {terms.rotation && <TextField label={t("rotation-from")} type="date" required {...bind("from")} />}
    </>
  );
}

export function TermsForm({ first, pointer, types, others, save, close }: TermsProps): VNode {
  const [terms, change] = useState(first);
  const bind = binder(terms, change, "", pointer);
  const changed = Object.entries(terms).filter(([key, value]) => value !== first[key as keyof Terms]);
  return (
    <Editor title={t("terms")} dirty={changed.length > 0} save={() => save(Object.fromEntries(changed))} close={close}>
      {others > 0 && <p class="notice accent">{t("terms-several", { count: others + 1 })}</p>}
      <div class="fields">
        {isLocal && others === 0 && <TextField label={t("person-name")} required {...bind("name")} />}
        <NumberField label={t("min-hours")} min={0} max={168} fraction {...bind("min_hours")} />
        <NumberField label={t("max-hours")} min={0} max={168} fraction placeholder={t("no-limit")} {...bind("max_hours")} />
        {isLocal && <LinesField label={t("queues")} hint={t("queues-hint")} rows={2} {...bind("queues")} />}
      </div>
      <CheckField label={t("is-scheduled")} {...bind("is_scheduled")} />
      <Rows title={t("availability")} hint={t("availability-hint")} add={t("add-availability")} fresh={() => ({ weekdays: [0, 1, 2, 3, 4] })} {...bind("availability")}>
        {(one: NonNullable<Terms["availability"]>[number], set, at) => {
          const of = binder(one, set, `availability.${at}.`, `${pointer}/availability/${at}`);
          return (
            <>
              <Weekdays label={t("days")} {...of("weekdays")} />
              <TimeField label={t("from")} placeholder={t("any-time")} {...of("from")} />
              <TimeField label={t("until")} placeholder={t("any-time")} {...of("until")} />
            </>
          );
        }}
      </Rows>
      <Rows title={t("leave")} add={t("add-leave")} fresh={() => ({ first: today(zone), last: today(zone) })} {...bind("leave")}>
        {(one, set, at) => {
          const of = binder(one, set, `leave.${at}.`, `${pointer}/leave/${at}`);
          return (
            <>
              <TextField label={t("first-day")} type="date" required {...of("first")} set={(day = "") => set({ first: day, last: day > one.last ? day : one.last })} />
              <TextField label={t("last-day")} type="date" required min={one.first} {...of("last")} />
            </>
          );
        }}
      </Rows>
      <div><h3>{t("preferences")}</h3><p class="hint">{t("preferences-hint")}</p></div>
      <Choices label={t("preferred-types")} options={namedOptions(types)} {...bind("preferred_shift_types")} />
      <Weekdays label={t("preferred-days-off")} {...bind("preferred_days_off")} />
      <Rotation terms={terms} change={change} types={types} pointer={pointer} />
    </Editor>
  );
}
