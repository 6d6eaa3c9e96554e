// The router's explanation of a decision, in sentences.

import type { Schemas } from "../api/client";
import { durationWords } from "../lib/format";
import { visibleName } from "../lib/text";
import { agentName } from "../ui/names";
import { t } from "./messages";

export type Look = Schemas["Look"];
type Seat = Schemas["ConsideredSeat"];

const TERMS = ["match", "queue", "wait", "idle", "cost", "affinity"] as const;

function phrase(prefix: string, detail: { kind: string; skill?: string | null; by_ms?: number | null }): string {
  const id = `${prefix}-${detail.kind}`;
  const numbers = Object.fromEntries(Object.entries(detail).filter(([, value]) => typeof value === "number")) as Record<string, number>;
  return t.has(id) ? t(id, { ...numbers, skill: visibleName(detail.skill), time: durationWords(detail.by_ms ?? 0) }) : visibleName(detail.kind);
}

/** An agent's score, or why they were not eligible. */
export function seatText({ name: given, agent, terms, why, idle_for_ms }: Seat): string {
  const name = agentName(given, agent);
  if (!terms) return t("why-unable", { name, reasons: why.map((one) => phrase("unable", one)).join(t("list-join")) });
  const parts = TERMS.filter((term) => Math.abs(terms[`${term}_ms`]) >= 1);
  const detail = parts.map((term) => `${t(`term-${term}`)} ${durationWords(terms[`${term}_ms`])}`).join(t("list-join"));
  return t(detail ? "why-scored-by" : "why-scored", { name, score: durationWords(terms.score_ms), idle: durationWords(idle_for_ms ?? 0), detail });
}

/** What would have made the router choose this agent; empty if no single change would. */
export function otherwiseText({ would_change }: Seat): string {
  const changes = would_change.filter(({ kind }) => kind !== "other").map((one) => phrase("if", one));
  return changes.length > 0 ? t("why-if", { changes: changes.join(t("or-join")) }) : "";
}

/** What decided for the chosen agent, whose name is given. */
export function decisionText(look: Look, name: string): string {
  if (!look.chosen) return t("why-nobody");
  if (look.looked === "person") return t("why-picked", { name });
  if (look.looked === "supervisor") return t("why-assigned", { name });
  if (look.looked === "agent") return look.contacts_total > 1 ? t("why-first", { name, n: look.contacts_total }) : t("why-only-contact", { name });
  const [first, second] = look.candidates;
  if (first?.agent !== look.chosen) return t("why-named", { name });
  if (!second) return t("why-only-agent", { name });
  return t(first.terms?.score_ms === second.terms?.score_ms ? "why-idle" : "why-best", { name, n: look.candidates_total });
}
