// Choosing a disposition after a contact, with the AI agent's summary if there is one.

import { Copy, Sparkles } from "lucide-preact";
import type { VNode } from "preact";
import { duration } from "../../lib/format";
import { visible } from "../../lib/text";
import { Button } from "../../ui/button";
import { toast } from "../../ui/feedback";
import { wrapUp } from "../state/actions";
import type { Chat } from "../state/chat";
import { everySecond } from "../state/clock";
import { isChoosing } from "../state/screen";
import { dispositionsOf } from "../state/store";
import { labelOf, t } from "../state/text";

function TimeLeft({ chat }: { chat: Chat }): VNode {
  everySecond();
  return <span class="hint" role="timer">{t("wrap-up-left", { time: duration((chat.wrapUntil.value ?? 0) - performance.now()) })}</span>;
}

export async function copyText(text: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(text);
    toast(t("copied"), "good");
  } catch {
    toast(t("copy-failed"), "warn");
  }
}

export function WrapUp({ chat }: { chat: Chat }): VNode {
  const [summary, hasKeys] = [chat.summary.value, isChoosing.value];
  // The summary arrives late. Above the dispositions, it does not move them.
  return (
    <div class="wrapup" tabindex={-1} role="group" aria-label={t("wrap-up")}>
      {summary && (
        <section id="summed">
          <div class="wrapup-title">
            <Sparkles size={14} aria-hidden /><small class="grow">{t("summed")}</small>
            <Button kind="quiet" small icon={Copy} onClick={() => copyText(summary)}>{t("copy")}</Button>
          </div>
          <p tabindex={0}><bdi>{visible(summary)}</bdi></p>
        </section>
      )}
      <div class="wrapup-title"><h3 class="grow">{t("wrap-up")}</h3><TimeLeft chat={chat} /></div>
      <div class="wrapup-codes">
        {dispositionsOf(chat).map((one, at) => (
          <Button key={one.code} data-code={one.code} onClick={() => wrapUp(chat, one.code)}>
            {at < 9 && <kbd data-live={hasKeys ? "" : undefined}>{at + 1}</kbd>}{labelOf(one, "wrap")}
          </Button>
        ))}
      </div>
      <small class="hint">{t(hasKeys ? "wrap-up-lead" : "wrap-up-keys")}</small>
    </div>
  );
}
