// How a request reads, for agents and approvers alike.

import type { VNode } from "preact";
import { visible, visibleName } from "../../lib/text";
import { Badge, type Tone } from "../../ui/feedback";
import type { Schemas } from "../api";
import { dayLabel, dayOf, times } from "../time";
import { t } from "./messages";

export type AgentRequest = Schemas["WorkforceRequest"];
export type Entry = Schemas["WorkforceRequestEntry"];
export type RequestList = Schemas["WorkforceRequestList"];
export type Period = Schemas["WorkforceMyPeriod"];

export const NOTE_CHARS_MAX = 500;
export const REFRESH_MS = 30_000;

const TONES: Partial<Record<AgentRequest["status"], Tone>> = {
  awaits_colleague: "accent", pending: "warn", approved: "good", rejected: "bad", declined: "bad", revoked: "bad",
};

/** Such as Tue, Mar 3 09:00–17:00. */
export const periodText = ({ start_ms, end_ms }: Period, zone: string): string => `${dayLabel(dayOf(start_ms, zone))} ${times(start_ms, end_ms, zone)}`;

/** One line on what is asked. */
export function subjectText({ subject, person, zone }: AgentRequest): string {
  if ("leave" in subject) {
    const { first, last, is_whole_days, from_ms, until_ms } = subject.leave;
    const days = first === last ? dayLabel(first) : `${dayLabel(first)} – ${dayLabel(last)}`;
    return t("subject-leave", { when: is_whole_days ? days : `${periodText({ start_ms: from_ms, end_ms: until_ms }, zone)} (${zone})` });
  }
  const { colleague, gives, takes } = subject.swap;
  const names = { person: visibleName(person.name), colleague: visibleName(colleague.name), gives: periodText(gives, zone) };
  return takes ? t("subject-exchange", { ...names, takes: periodText(takes, zone) }) : t("subject-give", names);
}

export const StatusBadge = ({ status }: Pick<AgentRequest, "status">): VNode => <Badge tone={TONES[status]}>{t(`status-${status}`)}</Badge>;

/** The agent's note and the approver's answer. */
export function Notes({ request: { note, decided, person } }: { request: AgentRequest }): VNode {
  return (
    <>
      {note && <p class="hint request-note">{t("note-by", { name: visibleName(person.name), note: visible(note) })}</p>}
      {decided && (
        <p class="hint request-note">
          {decided.note ? t("note-by", { name: visibleName(decided.by), note: visible(decided.note) }) : t("decided-by", { name: visibleName(decided.by) })}
        </p>
      )}
    </>
  );
}
