// An AI agent's choices as buttons. Their state follows from the items and the outbox, so it survives a reload.

import type { VNode } from "preact";
import { itemText, visible } from "../lib/text";
import type { Item } from "../transcript/item";
import { Button } from "../ui/button";
import { t } from "./messages";
import type { Body } from "./outbox";

export interface Question {
  n: number;
  /** Its message without the numbered list. */
  text: string;
  options: string[];
  isOpen: boolean;
  answer?: string;
}

/** By the number of their message. `waiting` are the customer's messages that have no item yet. */
export function questionsOf(items: Item[], waiting: Body[]): Map<number, Question> {
  const questions = new Map<number, Question>();
  let options: string[] | undefined;
  let last: Question | undefined;
  function close(answer?: string): void {
    if (last?.isOpen) Object.assign(last, { isOpen: false, answer });
  }
  for (const item of items) {
    const { kind, n } = item;
    if (kind === "choices") options = item.options;
    else if (kind === "customer") close(item.text);
    else if (kind === "in_reply_to" && item.of !== last?.n) close();
    else if (["agent", "transferred", "ended"].includes(kind) || (kind === "ai" && options)) {
      close();
      const text = itemText(item);
      const at = text.lastIndexOf("\n1. ");
      if (options && at >= 0 && text.slice(at + 1).split("\n").length === options.length) {
        last = { n, text: text.slice(0, at).trimEnd(), options, isOpen: true };
        questions.set(n, last);
      }
      options = undefined;
    }
  }
  for (const body of waiting) close(body.reply_to === last?.n ? body.text : undefined);
  return questions;
}

/** A dead button is not `disabled`, which would drop the keyboard's focus. */
export function Choices({ question: { n, options, isOpen, answer }, onChoose }: { question: Question; onChoose(body: Body): void }): VNode {
  const chosen = answer && options.includes(answer) ? options.indexOf(answer) : Number(answer) - 1;
  return (
    <div class="chat-choices" role="group" aria-label={t("choices")}>
      {options.map((text, at) => (
        <Button
          key={at} data-choice={at + 1} aria-disabled={!isOpen} aria-pressed={at === chosen || undefined} tabindex={isOpen ? 0 : -1}
          // The second half of a double click may land on the next question.
          onClick={(event) => isOpen && event.detail < 2 && onChoose({ text, reply_to: n })}
        >
          <span>{at + 1}.</span> <bdi>{visible(text)}</bdi>
        </Button>
      ))}
    </div>
  );
}
