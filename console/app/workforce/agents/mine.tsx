// An agent's week, what has changed in it, and their requests.

import { ArrowLeftRight, ChevronLeft, ChevronRight, TreePalm } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { now } from "../../api/session";
import { zone as ownZone } from "../../lib/format";
import { useAction, useLoad } from "../../lib/hooks";
import { navigate } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { Badge, Loading } from "../../ui/feedback";
import { Card, Page } from "../../ui/layout";
import { Confirm } from "../../ui/overlay";
import { mine, path, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { addDays, clock, dayLabel, hours, times, today } from "../time";
import { Calendar } from "./calendar";
import { LeaveForm, SwapForm } from "./forms";
import { t } from "./messages";
import { type Entry, Notes, type Period, REFRESH_MS, type RequestList, StatusBadge, subjectText } from "./parts";

type Week = Schemas["WorkforceMySchedule"];
type Shift = Schemas["WorkforceMyShift"];

const CLOSED_SHOWN = 8;

function Notices({ week: { notices, zone }, onChange }: { week: Week; onChange(): Promise<void> }): VNode {
  const { busy, error, run } = useAction();
  const shifts = (periods: Period[]): string => periods.map((one) => times(one.start_ms, one.end_ms, zone)).join(", ") || t("no-shift");
  return (
    <Card id="notices" title={t("notices")} actions={
      <Button id="notices-seen" kind="primary" disabled={busy} onClick={() => run(() => mine.post("me/seen", { token: notices.token }).finally(onChange))}>{t("notices-seen")}</Button>
    }>
      <ul class="my-notices">
        {notices.weeks.map((day) => <li><a href={href("my-shifts", [day])}>{t("notice-week", { day: dayLabel(day) })}</a></li>)}
        {notices.days.map(({ day, before, after }) => {
          const args = { day: dayLabel(day), before: shifts(before), after: shifts(after) };
          return <li>{t(args.before === args.after ? "notice-breaks" : "notice-shift", args)}</li>;
        })}
        {notices.requests.map((request) => <li>{subjectText(request)} <StatusBadge status={request.status} /></li>)}
      </ul>
      <Failure error={error} />
    </Card>
  );
}

function DayColumn({ day, week, onSwap }: { day: Week["days"][number]; week: Week; onSwap(shift: Shift): void }): VNode {
  const { zone } = week;
  const isWhole = (leave: Period): boolean => leave.start_ms === day.start_ms && leave.end_ms === day.end_ms;
  return (
    <li class="my-day" data-day={day.day} aria-current={day.day === today(zone) ? "date" : undefined} data-past={day.end_ms <= now() || undefined}>
      <h3>{dayLabel(day.day)} {week.notices.days.some((one) => one.day === day.day) && <Badge tone="warn">{t("changed")}</Badge>}</h3>
      <div class="my-day-body">
        {day.shifts.map((shift) => (
          <div class="my-shift" key={`${shift.week} ${shift.id}`}>
            <strong>{times(shift.start_ms, shift.end_ms, zone)}</strong>
            <span class="hint ellipsis">{visibleName(shift.shift_type)}</span>
            {shift.activities.map((one) => <span class="my-activity"><span>{t(`activity-${one.kind}`)}</span> {clock(one.start_ms, zone)}–{clock(one.end_ms, zone)}</span>)}
            {shift.can_swap && <Button small kind="quiet" data-swap icon={ArrowLeftRight} aria-label={`${t("swap")} ${dayLabel(day.day)}`} onClick={() => onSwap(shift)}>{t("swap")}</Button>}
          </div>
        ))}
        {day.leave.map((one) => <div class="my-leave"><strong>{t("activity-leave")}</strong> {!isWhole(one) && times(one.start_ms, one.end_ms, zone)}</div>)}
        {!day.shifts.length && !day.leave.length && <p class="hint">{t(day.is_published ? "day-off" : "not-published")}</p>}
      </div>
    </li>
  );
}

function RequestRow({ entry: { request, actions }, onChange }: { entry: Entry; onChange(): Promise<void> }): VNode {
  const { busy, error, run } = useAction();
  const [isAsking, setAsking] = useState(false);
  const answer = (action: string): Promise<unknown> => mine.post(path`me/requests/${request.id}/answer`, { action }).finally(onChange);
  return (
    <li data-request={request.id} data-status={request.status}>
      <div class="row">
        <div class="grow heading"><p>{subjectText(request)}</p><Notes request={request} /></div>
        {!actions.includes("accept") && <StatusBadge status={request.status} />}
        {actions.map((action) => (
          <Button small key={action} data-action={action} kind={action === "accept" ? "primary" : "plain"} disabled={busy}
            onClick={() => (request.status === "approved" ? setAsking(true) : run(() => answer(action)))}>{t(`action-${action}`)}</Button>
        ))}
      </div>
      <Failure error={error} />
      {isAsking && (
        <Confirm title={subjectText(request)} action={t("action-withdraw")} onConfirm={() => answer("withdraw")} onClose={() => setAsking(false)}>
          <p>{t("withdraw-approved")}</p>
        </Confirm>
      )}
    </li>
  );
}

function MyRequests({ entries, onChange }: { entries: Entry[]; onChange(): Promise<void> }): VNode {
  const [isAll, setAll] = useState(false);
  const shown = entries.filter((entry, at) => isAll || entry.actions.length > 0 || at < CLOSED_SHOWN);
  return (
    <Card id="my-requests" title={t("my-requests")} lead={!entries.length && t("my-requests-none")}>
      {shown.length > 0 && <ul class="request-list">{shown.map((entry) => <RequestRow key={entry.request.id} entry={entry} onChange={onChange} />)}</ul>}
      {shown.length < entries.length && <div><Button small onClick={() => setAll(true)}>{t("more")}</Button></div>}
    </Card>
  );
}

export function MyShifts({ parts: [from] }: { parts: string[] }): VNode {
  const week = useLoad(() => mine.get<Week>("me/schedule", { from, zone: ownZone }), [from], REFRESH_MS);
  const requests = useLoad(() => mine.get<RequestList>("me/requests"), [], REFRESH_MS);
  const [form, setForm] = useState<"leave" | Shift>();
  const { data } = week;
  async function reload(): Promise<void> {
    dispatchEvent(new Event("own-schedule"));
    await Promise.all([week.reload(), requests.reload()]);
  }
  const turn = (days: number) => (): void => data && navigate(href("my-shifts", [addDays(data.from, days)]));
  const dialog = data && { zone: data.zone, onSent: reload, onClose: () => setForm(undefined) };
  const { weeks = [], days = [], requests: decided = [] } = data?.notices ?? {};
  const proposed = requests.data?.requests.filter((entry) => entry.actions.includes("accept")) ?? [];
  return (
    <Page id="my-shifts" title={t("my-shifts")} lead={data && t("in-zone", { zone: data.zone })}
      actions={<Button id="ask-leave" kind="primary" icon={TreePalm} disabled={!data} onClick={() => setForm("leave")}>{t("ask-leave")}</Button>}>
      <Failure error={week.error ?? requests.error} />
      {proposed.length > 0 && (
        <Card id="proposed-swaps" title={t("awaits-you")}>
          <ul class="request-list">{proposed.map((entry) => <RequestRow key={entry.request.id} entry={entry} onChange={reload} />)}</ul>
        </Card>
      )}
      {data && weeks.length + days.length + decided.length > 0 && <Notices week={data} onChange={reload} />}
      <Card title={data ? `${dayLabel(data.from)} – ${dayLabel(addDays(data.from, 6))}` : t("my-shifts")}
        lead={data?.days.some((day) => day.is_published) && t("paid", { hours: hours(data.paid_hours) })}
        actions={
          <div class="row">
            {from && <Button small onClick={() => navigate(href("my-shifts"))}>{t("next-shift")}</Button>}
            <IconButton id="week-before" icon={ChevronLeft} label={t("week-before")} onClick={turn(-7)} />
            <IconButton id="week-after" icon={ChevronRight} label={t("week-after")} onClick={turn(7)} />
          </div>
        }>
        {data ? <ol class="my-week">{data.days.map((day) => <DayColumn key={day.day} day={day} week={data} onSwap={setForm} />)}</ol> : !week.error && <Loading />}
      </Card>
      <div class="columns">
        {requests.data && <MyRequests entries={requests.data.requests.filter((entry) => !proposed.includes(entry))} onChange={reload} />}
        {data && <Calendar createdMs={data.calendar_created_ms} zone={data.zone} onChange={week.reload} />}
      </div>
      {dialog && form === "leave" && <LeaveForm {...dialog} day={data.from > today(data.zone) ? data.from : addDays(today(data.zone), 1)} />}
      {dialog && typeof form === "object" && <SwapForm {...dialog} shift={form} />}
    </Page>
  );
}
