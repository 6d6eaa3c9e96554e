// Why a form was not saved, and which field each fault belongs to.

import { createContext, type VNode } from "preact";
import { ApiError } from "../../api/client";
import { visible } from "../../lib/text";
import { Problem } from "../../ui/feedback";
import { t } from "./messages";

export interface Fault {
  /** A JSON pointer, or a path such as `queue[2].wrap_up`. */
  field: string;
  problem: string;
  remedy?: string;
  line?: number;
}

/** A refusal that the page words itself. `text` is a function, so that it follows a change of language. */
export class Refusal extends Error {
  constructor(readonly text: () => string, readonly faults: Fault[] = []) {
    super(text());
  }
}

/** Both `/a/0/b` and `a[0].b` as `/a/0/b`. */
export const pointerOf = (field: string): string =>
  field.startsWith("/") ? field : field.split(/[.[\]]+/).filter(Boolean).map((part) => `/${part}`).join("");

export function faultsOf(error: unknown): Fault[] {
  if (error instanceof Refusal) return error.faults;
  if (!(error instanceof ApiError)) return [];
  const { errors: faults, field, detail } = error.problem;
  if (Array.isArray(faults)) return faults.map((one: Partial<Fault>) => ({ ...one, field: one.field ?? "", problem: one.problem ?? "" }));
  return field ? [{ field, problem: detail ?? "" }] : [];
}

/** Faults whose remedy lies outside the form. The page says them in the reader's language, and in its own words. */
const EXPLAINED: [RegExp, string][] = [
  [/private addresses are not allowed|does not allow connections to this address/, "fault-private-address"],
  [/no SIP listener for tenants/, "fault-no-sip"],
  [/set closed = "wait" in the policy/, "fault-queue-refuses"],
];

export function reasonText(reason: string): string {
  const known = EXPLAINED.find(([pattern]) => pattern.test(reason));
  return known ? t(known[1]) : visible(reason);
}

export const faultText = ({ problem, remedy }: Fault): string => reasonText([problem, remedy].filter(Boolean).join("; "));

/** The faults at a pointer or below it. */
export const faultsAt = (faults: Fault[], pointer: string): Fault[] => faults.filter((one) => `${pointerOf(one.field)}/`.startsWith(`${pointer}/`));

export const FormFaults = createContext<Fault[]>([]);

/** The parts of a guided form are numbered from 1, as in its editor. */
export function placeText(field: string): string {
  if (!/^(question|rule|tool\.when)\[/.test(field)) return visible(field.replace(/^\/settings\/?/, ""));
  return field.split(".").map((part) => {
    const [, list, index] = /^(\w+)\[(\d+)\]$/.exec(part) ?? [];
    if (!list) return visible(part);
    const number = Number(index) + 1;
    return t.has(`place-${list}`) ? t(`place-${list}`, { number }) : `${list} ${number}`;
  }).join(" › ");
}

export function FaultList({ faults, onLine }: { faults: Fault[]; onLine?(line: number): void }): VNode | null {
  if (faults.length === 0) return null;
  return (
    <ul class="form-fault-list">
      {faults.map(({ line, ...fault }) => (
        <li>
          {onLine && !!line && <button type="button" class="button small" data-line={line} onClick={() => onLine(line)}>{t("line", { line })}</button>}{" "}
          <code>{placeText(fault.field)}</code> <span lang="en">{faultText(fault)}</span>
        </li>
      ))}
    </ul>
  );
}

/** Why an action failed; nothing without an error. With `onLine`, each fault leads to its line. */
export function Failure({ error, onLine }: { error?: unknown; onLine?(line: number): void }): VNode | null {
  const isListed = error instanceof ApiError && Array.isArray(error.problem.errors) && error.problem.errors.length > 0;
  if (!(error instanceof Refusal) && !isListed) return <Problem error={error} />;
  return (
    <div class="faults notice bad" role="alert">
      <p>{error instanceof Refusal ? error.text() : t("not-accepted")}</p>
      <FaultList faults={faultsOf(error)} onLine={onLine} />
    </div>
  );
}
