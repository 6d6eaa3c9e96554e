// The composer's text field, for whatever writes into it.

import { type Match, firstVariable, spaced } from "./text";

export const fieldElement = (): HTMLTextAreaElement | null => document.querySelector<HTMLTextAreaElement>("#field");

/** Replaces a range, by default the selection, as if the agent had typed the text. */
export function insertText(text: string, range?: Pick<Match, "start" | "end">): void {
  const field = fieldElement();
  if (!field) return;
  field.focus();
  field.setRangeText(text, range?.start ?? field.selectionStart, range?.end ?? field.selectionEnd, "end");
  field.dispatchEvent(new InputEvent("input", { bubbles: true }));
}

/** Inserts whole sentences, which must not run into the agent's own. */
export function insertApart(text: string): void {
  const field = fieldElement();
  if (field) insertText(spaced(field.value.slice(0, field.selectionStart), text, field.value.slice(field.selectionEnd)));
}

/** Selects the first variable without a value, so that typing replaces it, and returns it. */
export function selectVariable(): string | undefined {
  const field = fieldElement();
  const found = firstVariable(field?.value ?? "");
  if (!field || !found) return undefined;
  field.focus();
  field.setSelectionRange(found.start, found.end);
  return found.text;
}
