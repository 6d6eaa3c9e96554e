// Names in two languages, the identifier that is derived from them, and the choices that several forms offer.

import type { VNode } from "preact";
import { language, locale } from "../../lib/language";
import { fitting, visibleName } from "../../lib/text";
import { durationMs, type Option, TextField } from "../form";
import { t } from "./messages";
import { type Policy, queueLabel } from "./policy";

export interface Labels {
  en?: string;
  zh?: string;
}

/** Such as `after-sales` for "After sales". */
export const identifierOf = ({ en, zh }: Labels): string =>
  fitting((en ?? zh ?? "").normalize("NFKC").toLowerCase().replace(/[^\p{L}\p{N}]+/gu, "-"), 64).text.replace(/^-|-$/g, "");

export const labelOf = (labels: Labels, otherwise = ""): string => visibleName(labels[language.value] ?? labels.en ?? labels.zh ?? otherwise);

interface LabelProps<T> {
  value: T;
  set(value: T): void;
  required?: boolean;
  placeholder?: string;
  prefix?: string;
}

/** The name in the reader's language, then the other. One of them is needed if it is `required`. */
export function LabelFields<T extends Labels>({ value, set, required, placeholder, prefix = "" }: LabelProps<T>): VNode {
  const order = language.value === "zh" ? (["zh", "en"] as const) : (["en", "zh"] as const);
  return (
    <>
      {order.map((code, at) => (
        <TextField
          key={code} label={t(at === 0 ? "name" : `name-in-${code}`)} name={prefix + code} bytes={128} required={required && at === 0 && !value[order[1]]}
          placeholder={placeholder} value={value[code]} set={(text) => set({ ...value, [code]: text })}
        />
      ))}
    </>
  );
}

export const queueOptions = (policy: Policy, none: string, except?: string): Option[] =>
  [["", none], ...policy.queue.filter(({ name }) => name !== except).map(({ name }): Option => [name, queueLabel(policy, name)])];

export const classOptions = (policy: Policy, none: string): Option[] => [["", none], ...(policy.class ?? []).map(({ name }): Option => [name, visibleName(name)])];

const UNITS = [["day", 86_400_000], ["hour", 3_600_000], ["minute", 60_000], ["second", 1000]] as const;

/** A duration of the policy in the reader's language. */
export function spoken(duration: string): string {
  const ms = durationMs(duration);
  if (ms === null) return duration;
  const [unit, size] = UNITS.find(([, each]) => ms >= each && ms % each === 0) ?? UNITS[3];
  return new Intl.NumberFormat(locale(), { style: "unit", unit, unitDisplay: "long" }).format(ms / size);
}
