// The agent's dialogs that ask for leave and propose a swap.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { type Action, submitted, useAction, useFields, useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Loading, Notice, toast } from "../../ui/feedback";
import { Field } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { Segments } from "../../ui/segments";
import { mine, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { today } from "../time";
import { t } from "./messages";
import { NOTE_CHARS_MAX, periodText } from "./parts";

interface FormProps {
  zone: string;
  onSent(): void;
  onClose(): void;
}

function Footer({ action, isReady = true, onClose }: { action: Action; isReady?: boolean; onClose(): void }): VNode {
  return (
    <>
      <Failure error={action.error} />
      <div class="row actions">
        <Button onClick={onClose}>{t("cancel")}</Button>
        <Button id="request-send" type="submit" kind="primary" disabled={action.busy || !isReady}>{t("send")}</Button>
      </div>
    </>
  );
}

async function send(path: string, body: object, { onSent, onClose }: FormProps): Promise<void> {
  await mine.post(path, body);
  toast(t("sent"), "good");
  onClose();
  onSent();
}

export function LeaveForm({ day, ...form }: FormProps & { day: string }): VNode {
  const [values, bind] = useFields({ first: day, last: "", from: "", until: "", note: "" });
  const [isWhole, setWhole] = useState(true);
  const action = useAction();
  const { first, last, from, until, note } = values;
  const body = { first, note, zone: form.zone, ...(isWhole ? { last: last || first } : { from, until }) };
  return (
    <Dialog id="leave-form" title={t("ask-leave")} onClose={form.onClose}>
      <form class="stack" onSubmit={submitted(() => action.run(() => send("me/leave", body, form)))}>
        <div class="row">
          <Segments label={t("leave-length")} value={isWhole} onChoose={setWhole} options={[{ value: true, label: t("whole-days") }, { value: false, label: t("part-day") }]} />
        </div>
        <div class="fields">
          <Field label={t(isWhole ? "first-day" : "day")}><input type="date" required autofocus min={today(form.zone)} {...bind("first")} /></Field>
          {isWhole && <Field label={t("last-day")} hint={t("last-day-hint")}><input type="date" min={first} {...bind("last")} /></Field>}
        </div>
        {!isWhole && (
          <div class="fields">
            <Field label={t("from")} hint={t("in-zone", { zone: form.zone })}><input type="time" required {...bind("from")} /></Field>
            <Field label={t("until")}><input type="time" required {...bind("until")} /></Field>
          </div>
        )}
        <Field label={t("note")} hint={t("note-leave-hint")}><textarea rows={2} maxlength={NOTE_CHARS_MAX} {...bind("note")} /></Field>
        <Footer action={action} onClose={form.onClose} />
      </form>
    </Dialog>
  );
}

export function SwapForm({ shift, ...form }: FormProps & { shift: Schemas["WorkforceMyShift"] }): VNode {
  const own = { week: shift.week, shift: shift.id };
  const { data, error } = useLoad(() => mine.get<Schemas["WorkforceSwapOptions"]>("me/swap-options", own), [shift.week, shift.id]);
  const [values, bind] = useFields({ colleague: "", takes: "", note: "" });
  const action = useAction();
  const option = data?.options.find((one) => one.colleague.id === values.colleague);
  const takes = option?.shifts.find((one) => String(one.id) === values.takes) ?? (option?.can_take ? undefined : option?.shifts[0]);
  const body = { ...own, colleague: values.colleague, takes: takes?.id, note: values.note };
  function group(hasSameSkills: boolean): VNode | false {
    const options = data?.options.filter((one) => one.has_same_skills === hasSameSkills) ?? [];
    return options.length > 0 && (
      <optgroup label={t(hasSameSkills ? "same-skills" : "other-skills")}>
        {options.map(({ colleague }) => <option key={colleague.id} value={colleague.id}>{visibleName(colleague.name)}</option>)}
      </optgroup>
    );
  }
  return (
    <Dialog id="swap-form" title={t("swap-title", { shift: periodText(shift, form.zone) })} onClose={form.onClose}>
      <Failure error={error} />
      {!data && !error && <Loading />}
      {data?.options.length === 0 && <Notice>{t("swap-nobody")}</Notice>}
      {!!data?.options.length && (
        <form class="stack" onSubmit={submitted(() => action.run(() => send("me/swaps", body, form)))}>
          <Field label={t("colleague")} hint={t("swap-hint")}>
            <select required {...bind("colleague")}><option value="">{t("choose-colleague")}</option>{group(true)}{group(false)}</select>
          </Field>
          {option && (
            <Field label={t("in-return")}>
              <select {...bind("takes")} value={String(takes?.id ?? "")}>
                {option.can_take && <option value="">{t("nothing-in-return")}</option>}
                {option.shifts.map((one) => <option key={one.id} value={String(one.id)}>{periodText(one, form.zone)}</option>)}
              </select>
            </Field>
          )}
          <Field label={t("note")} hint={t("note-swap-hint")}><textarea rows={2} maxlength={NOTE_CHARS_MAX} {...bind("note")} /></Field>
          <Footer action={action} isReady={!!option} onClose={form.onClose} />
        </form>
      )}
    </Dialog>
  );
}
