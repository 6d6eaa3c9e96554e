// Dispositions are stored as codes, and people know them by their labels.

import { catalogue, PLAIN_WRAP_UP } from "../inbox/state/store";
import { labelOf } from "../inbox/state/text";
import type { Choice } from "../inbox/state/types";

const known = (): Choice[] => [...catalogue.peek().queues.flatMap((queue) => queue.wrap_up ?? []), ...PLAIN_WRAP_UP];
const withCode = (code: string): Choice | undefined => known().find((one) => one.code === code);

export const dispositionLabel = (code: string): string => labelOf(withCode(code) ?? { code }, "wrap");

/** The code of a typed code or label. An exercise may also have a code of its own. */
export function dispositionCode(typed: string): string {
  const isLabel = (one: Choice): boolean => [labelOf(one, "wrap"), one.en, one.zh].some((label) => label?.toLowerCase() === typed.trim().toLowerCase());
  return (withCode(typed) ?? known().find(isLabel))?.code ?? typed;
}
