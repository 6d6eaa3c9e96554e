// Events of a conversation in words, for staff.

import en from "../../l10n/en/transcript-staff.ftl";
import zh from "../../l10n/zh/transcript-staff.ftl";
import { dateTime } from "../lib/dates";
import { duration } from "../lib/format";
import { language, messages } from "../lib/language";
import { visible, visibleName } from "../lib/text";
import type { Item } from "./item";
import { shared } from "./messages";

export const t = messages({ en, zh }, shared);

export interface Names {
  agent(item: Item): string;
  queue(queue: string): string;
}

/** A newer server may send codes that have no sentence yet. */
const known = (id: string): string | undefined => (t.has(id) ? t(id) : undefined);

export const findingText = ({ rule, severity }: Pick<Item, "rule" | "severity">): string =>
  t("finding", { rule: visibleName(rule), severity: known(`severity-${severity}`) ?? visibleName(severity) });

/** For `waiting`, `sent`, `in_doubt`, or why a message was not delivered. */
export const deliveryText = (state: string): string => known(`delivery-${state}`) ?? known(`undelivered-${state}`) ?? t("not-delivered");

/** In a list, a third party's words stand under the customer's name, so they are marked. */
export const previewText = (from: string | undefined, text: string): string => (from === "third_party" ? `${t("from-third-party")}: ${text}` : text);

function endText({ exit, reason }: Item): string {
  const outcome = known(`outcome-${exit}`);
  if (!outcome) return t("item-ended");
  if (!reason) return t("item-ended-as", { outcome });
  return t("item-ended-because", { outcome, reason: known(`reason-${reason.replace(" ", "_")}`) ?? visibleName(reason) });
}

/** The call events whose text is for people: a number, or what the caller entered. */
const CALL_DETAILS = ["started", "dialled", "outside_dialled", "forwarded", "collected"];

function callText({ event, text }: Item): string | undefined {
  const words = known(`call-${event}-${text}`) ?? known(`call-item-${event}`);
  return text && CALL_DETAILS.includes(event ?? "") ? `${words} ${text.split("\n").map(visibleName).join(event === "collected" ? " · " : " ")}` : words;
}

/** Nothing for bookkeeping, such as a new profile. */
export function eventText(item: Item, names: Names): string | undefined {
  const { kind, why, role } = item;
  const due = item.due ? dateTime(item.due) : "";
  switch (kind) {
    case "queued":
      return item.queue ? t("item-queued-in", { queue: names.queue(item.queue) }) : t("item-queued");
    case "joined":
      return t(role === "monitor" ? "item-monitors" : role === "consult" || role === "whisper" ? "item-advises" : "item-joined", { name: names.agent(item) });
    case "assigned":
    case "gone":
      return t(`item-${kind}`, { name: names.agent(item) });
    case "ended":
      return endText(item);
    case "call":
      return callText(item);
    case "flagged":
      return findingText(item);
    case "pending":
      return due ? t("item-snoozed", { due }) : t("item-pending");
    case "woken":
      return known(`woken-${why}`) ?? t("item-woken");
    case "handed_over":
      return known(`handed-${why}`) ?? t("item-transferred");
    case "undelivered":
      return deliveryText(why ?? "");
    case "not_emailed":
      return known(`not-emailed-${why}`) ?? t("not-delivered");
    case "emailed":
    case "transcript_emailed":
      return t(`item-${kind}`, { address: visibleName(item.text ?? t("erased")) });
    case "signed_in":
      return t("item-signed_in", { id: visibleName(item.text ?? t("erased")) });
    case "tool_call":
    case "form":
    case "picture":
      return item.summary && t(`step-${kind}`, { summary: visible(item.summary[language.value]) });
    case "campaign":
    case "video":
      return item.summary && visible(item.summary[language.value]);
    case "tags":
      return item.tags && t("item-tags", { tags: visibleName(item.tags.join(", ")) || t("none") });
    case "late":
      return t("item-late", { time: duration(item.late_ms) });
    case "answer":
      return `${known(`asked-${item.question}`) ?? visibleName(item.question)} ${item.question === "solved" ? t(item.value ? "asked-yes" : "asked-no") : item.value}`;
    default:
      return t.has(`item-${kind}`) ? t(`item-${kind}`, { due, kind: visibleName(item.reason) }) : undefined;
  }
}
