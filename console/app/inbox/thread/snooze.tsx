// Choosing until when a conversation is snoozed.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { dateTime } from "../../lib/dates";
import { submitted } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { toast } from "../../ui/feedback";
import { Field } from "../../ui/layout";
import { snooze } from "../state/actions";
import type { Chat } from "../state/chat";
import { now } from "../state/clock";
import { closeDialog } from "../state/screen";
import { t } from "../state/text";
import { Chooser } from "./chooser";
import { snoozePresets } from "./snooze-presets";

const YEAR_MS = 365 * 86_400_000;

export function SnoozeDialog({ chat, outdated }: { chat: Chat; outdated: string | false }): VNode {
  const [openedAt] = useState(now);
  const [custom, setCustom] = useState("");
  const [error, setError] = useState<string>();

  async function snoozeUntil(until?: number): Promise<void> {
    closeDialog();
    const problem = await snooze(chat, until && Math.max(1_000, until - now()));
    if (!problem) toast(until ? t("snoozed-until", { time: dateTime(until) }) : t("snoozed-reply"));
  }

  function snoozeCustom(): void {
    const until = new Date(custom).getTime();
    if (until > now() && until < now() + YEAR_MS) snoozeUntil(until);
    else setError(t("snooze-bad-time"));
  }

  // The node refuses to wait for a customer who is waiting for an answer.
  const [isOwed] = useState(chat.owedSince.peek() !== null);
  const options = snoozePresets(openedAt).filter(({ forMs }) => forMs || !isOwed).map(({ id, label, detail, forMs }) => ({
    label,
    detail: <small class="hint">{detail}</small>,
    data: { "data-snooze": id },
    run: () => snoozeUntil(forMs && openedAt + forMs),
  }));
  const footer = !outdated && (
    <form class="snooze-custom" onSubmit={submitted(snoozeCustom)}>
      <Field label={t("snooze-custom")} error={error}>
        <input id="snooze-until" type="datetime-local" value={custom} aria-invalid={Boolean(error)} onInput={(event) => setCustom(event.currentTarget.value)} />
      </Field>
      <Button type="submit" id="snooze-custom">{t("snooze")}</Button>
    </form>
  );
  return (
    <Chooser name="snooze" title={t("snooze")} options={options} outdated={outdated} footer={footer}>
      <p class="hint">{t("snooze-lead")}</p>
    </Chooser>
  );
}
