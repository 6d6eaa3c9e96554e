// The dialog that adds a shift, or changes one: who works it, when, and its breaks and other activities.

import { Trash2 } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { submitted, useAction } from "../../lib/hooks";
import { visible, visibleName } from "../../lib/text";
import { binder, CheckField, NumberField, type Option, SelectField } from "../../settings/form";
import { Button } from "../../ui/button";
import { Notice } from "../../ui/feedback";
import { Dialog } from "../../ui/overlay";
import { Failure } from "../../ui/failure";
import { dayLabel, hours, times } from "../time";
import { barsOf } from "./day";
import { namedOptions, Rows, TimeField } from "./fields";
import { t } from "./messages";
import { type Activity, type Edit, editsOf, formOf, type Slot, type View } from "./model";

const KINDS: Activity["kind"][] = ["break", "meal", "training", "meeting", "other"];

interface ShiftProps {
  view: View;
  slot: Slot;
  /** Absent where the schedule can only be read. */
  apply?(edits: Edit[]): Promise<void>;
  close(): void;
}

function ActivityFields({ activity, change, at }: { activity: Activity; change(activity: Activity): void; at: number }): VNode {
  const bind = binder(activity, change, `activities.${at}.`);
  const kinds = KINDS.map((kind): Option => [kind, t(`activity-${kind}`)]);
  return (
    <>
      <SelectField label={t("kind")} options={kinds} {...bind("kind")} set={(kind) => change({ ...activity, kind: kind as Activity["kind"] })} />
      <TimeField label={t("start")} required {...bind("start")} />
      <NumberField label={t("minutes")} min={5} max={1440} required {...bind("length_min")} />
      <CheckField label={t("paid")} {...bind("is_paid")} />
    </>
  );
}

function Form({ view, slot, apply, close }: Required<ShiftProps>): VNode {
  const { shift } = slot;
  const [first] = useState(() => formOf(slot, view));
  const [form, change] = useState(first);
  const { busy, error, run } = useAction();
  const bind = binder(form, change);
  const send = (edits: Edit[]): unknown => busy || run(() => apply(edits).then(close));
  const people = view.people.filter((one) => !one.is_gone || one.id === slot.person).map(({ id, name }): Option => [id, visibleName(name)]);
  // An end that was not typed follows the start and the type.
  const move = (changed: Partial<typeof form>): void => change({ ...form, ...changed, ...(form.end === first.end && { end: undefined }) });
  return (
    <form class="stack" onSubmit={submitted(() => send(editsOf(slot, first, form)))}>
      <div class="fields schedule-fields">
        <SelectField label={t("shift-type")} options={namedOptions(view.shift_types)} {...bind("shift_type")} set={(shift_type) => move({ shift_type })} />
        <TimeField label={t("start")} required={!!shift} placeholder={t("automatic")} {...bind("start")} set={(start) => move({ start })} />
        {shift && <TimeField label={t("end")} placeholder={t("automatic")} {...bind("end")} />}
        {shift && <SelectField label={t("agent")} options={people} {...bind("person")} />}
        {shift && <SelectField label={t("day")} options={view.days.map(({ day }) => [day, dayLabel(day)] as const)} {...bind("day")} />}
      </div>
      {shift && (
        <>
          <Rows title={t("activities")} hint={t("activities-hint")} add={t("add-activity")} {...bind("activities")}
            fresh={(): Activity => ({ kind: "meeting", start: "", length_min: 30, is_paid: true })}>
            {(activity, set, at) => <ActivityFields activity={activity} change={set} at={at} />}
          </Rows>
          <CheckField label={t("lock")} hint={t("lock-hint")} {...bind("is_locked")} />
        </>
      )}
      <Failure error={error} />
      <div class="row actions">
        {shift && <Button id="remove-shift" kind="danger" icon={Trash2} onClick={() => send([{ op: "remove", shift: shift.id }])}>{t("remove-shift")}</Button>}
        <span class="grow" />
        <Button onClick={close}>{t("cancel")}</Button>
        <Button id="save-shift" type="submit" kind="primary" disabled={busy}>{t(shift ? "save" : "add-shift")}</Button>
      </div>
    </form>
  );
}

export function ShiftDialog({ view, slot, apply, close }: ShiftProps): VNode {
  const { shift } = slot;
  const name = visibleName(view.people.find(({ id }) => id === slot.person)?.name);
  return (
    <Dialog id="shift" wide={!!(shift && apply)} title={`${name} · ${dayLabel(slot.day)}`} onClose={close}>
      {view.breaches.map((one) => shift && one.shift === shift.id && <Notice>{visible(one.text)}</Notice>)}
      {apply && <Form view={view} slot={slot} apply={apply} close={close} />}
      {!apply && shift && (
        <>
          <ul>{barsOf(shift).map((bar) => <li>{times(bar.startMs, bar.endMs, view.zone)} <bdi>{bar.title}</bdi></li>)}</ul>
          <p class="hint">{t("paid-hours")} {hours(shift.paid_hours)}</p>
        </>
      )}
    </Dialog>
  );
}
