// What the AI assistant would answer, for the agent to send, change or dismiss; and what asks for care.

import { Sparkles, TriangleAlert } from "lucide-preact";
import type { VNode } from "preact";
import { visible, visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { toast } from "../../ui/feedback";
import { isOnTelephone } from "../phone/lines";
import { dismissHint, sendReply } from "../state/actions";
import type { Chat } from "../state/chat";
import { selected } from "../state/screen";
import { fieldElement, insertApart } from "./field";
import { t } from "./messages";
import { citationsOf, citesPublicOnly } from "./sources";
import { writesMail } from "./submit";

function alertText(alert: string): string {
  if (t.has(`alert-${alert}`)) return t(`alert-${alert}`);
  return t("alert-topic", { topic: t.has(`topic-${alert}`) ? t(`topic-${alert}`) : visibleName(alert) });
}

export function Suggestion({ chat }: { chat: Chat }): VNode | null {
  const hint = chat.hint.value;
  if (!hint || !chat.isServed.value || chat.internal.value || !(hint.text || hint.alert)) return null;
  const { n, text, source, alert } = hint;
  async function use(action: () => void): Promise<void> {
    const citations = citationsOf(text ?? "");
    if (citations.length) {
      const isPublic = await citesPublicOnly(citations).catch(() => undefined);
      if (chat.hint.peek() !== hint || selected.peek() !== chat || chat.internal.peek()) return;
      if (isPublic === false) chat.hint.value = hint && { ...hint, text: undefined };
      if (!isPublic) return toast(t(isPublic === false ? "source-withdrawn" : "source-unchecked"), "warn");
    }
    chat.editedHint = n;
    action();
    fieldElement()?.focus();
  }
  const send = (reply: string): void => (isOnTelephone(chat) ? toast(t("caller-cannot-read"), "warn") : sendReply(chat, reply));
  return (
    <section class="draft compose-suggestion" aria-label={t("draft")} data-n={n}>
      {alert && <p class="compose-alert" role="alert"><TriangleAlert size={15} aria-hidden />{alertText(alert)}</p>}
      {text && (
        <>
          <small><Sparkles size={14} aria-hidden />{t("draft")}{source && <bdi class="ellipsis">· {visibleName(source)}</bdi>}</small>
          <p dir="auto" tabindex={0}>{visible(text)}</p>
          <div class="compose-line">
            {/* An e-mail goes through its envelope, whose recipients may not be the customer. */}
            {!writesMail(chat) && <Button small kind="primary" id="draft-send" onClick={() => use(() => send(text))}>{t("draft-send")}</Button>}
            <Button small id="draft-edit" onClick={() => use(() => insertApart(text))}>{t("draft-edit")}</Button>
            <Button small kind="quiet" id="draft-dismiss" onClick={() => (dismissHint(chat), fieldElement()?.focus())}>{t("draft-dismiss")}</Button>
          </div>
        </>
      )}
    </section>
  );
}
