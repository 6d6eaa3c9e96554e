// The survey about a contact that has ended. The last answer to each question counts.

import type { VNode } from "preact";
import type { Item } from "../transcript/item";
import { Button } from "../ui/button";
import { send } from "./connection";
import { t } from "./messages";
import { items } from "./state";

const VALUES: Record<string, number[]> = { solved: [1, 0], satisfied: [1, 2, 3, 4, 5], recommends: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10] };

export function Survey({ item: { n, contact, asks = [] } }: { item: Item }): VNode {
  const questions = asks.filter((question) => VALUES[question]);
  const answerTo = (question: string): number | undefined =>
    items.value.findLast((one) => one.kind === "answer" && one.contact === contact && one.question === question)?.value;
  return (
    <li class="chat-survey survey" data-n={n} data-kind="survey">
      {questions.map((question) => (
        <fieldset key={question} data-question={question}>
          <legend>{t(`survey-${question}`)}</legend>
          {VALUES[question].map((value) => (
            <Button key={value} data-value={value} aria-pressed={answerTo(question) === value} onClick={() => send("answer", { contact, question, value })}>
              {question === "solved" ? t(value ? "solved-yes" : "solved-no") : value}
            </Button>
          ))}
        </fieldset>
      ))}
      {questions.every((question) => answerTo(question) !== undefined) && <p class="hint">{t("survey-thanks")}</p>}
    </li>
  );
}
