// What a reply by e-mail has around its text in the composer: whom it answers, its recipients and its quote.

import { Forward, Reply, ReplyAll } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { dateTime } from "../../lib/dates";
import { visible, visibleName } from "../../lib/text";
import type { Item } from "../../transcript/item";
import { Button } from "../../ui/button";
import { Badge } from "../../ui/feedback";
import type { Chat } from "../state/chat";
import { focusOn } from "../state/screen";
import { openForward } from "./dialog";
import { change, type Draft, draftOf, holdRecipients, placeOf, replyTo } from "./drafts";
import { Attachments, Headers, Line, mailKeys, SignatureNote } from "./fields";
import { t } from "./messages";
import { answerable, mailOf } from "./thread";

const choiceOf = ({ n, merged }: Pick<Draft, "n" | "merged">): string => (merged ? `${merged}/${n}` : `${n}`);
const chosen = (chat: Chat, value: string): Item | undefined => answerable(chat).find((item) => choiceOf(placeOf(item)) === value);

export function ReplyModes({ chat }: { chat: Chat }): VNode | null {
  const draft = draftOf(chat);
  const item = draft && chosen(chat, choiceOf(draft));
  const reply = item && mailOf(item).data?.reply;
  if (!draft || !item || !reply) return null;
  function address(cc: string[]): void {
    change(chat, { to: reply?.to.join(", "), cc: cc.join(", ") });
    focusOn("#field");
  }
  return (
    <div class="envelope-modes">
      <Button small kind="quiet" id="mail-reply" icon={Reply} aria-pressed={!draft.cc} onClick={() => address([])}>
        <span>{t("mail-reply")}</span>
      </Button>
      <Button small kind="quiet" id="mail-reply-all" icon={ReplyAll} aria-pressed={Boolean(draft.cc)} disabled={!reply.cc.length} onClick={() => address(reply.cc)}>
        <span>{t("mail-reply-all")}</span>
      </Button>
      <Button small kind="quiet" id="mail-forward" icon={Forward} onClick={() => openForward(chat, item)}>
        <span>{t("mail-forward")}</span>
      </Button>
    </div>
  );
}

export function ReplyEnvelope({ chat, onSend }: { chat: Chat; onSend(): void }): VNode {
  useLayoutEffect(() => holdRecipients(chat), [chat]);
  const draft = draftOf(chat);
  if (!draft) return <p class="envelope envelope-extras hint">{t("mail-not-loaded")}</p>;
  const choices = answerable(chat).filter((item) => mailOf(item).data?.reply);
  const item = chosen(chat, choiceOf(draft));
  return (
    <div class="envelope" onKeyDown={mailKeys(onSend)}>
      {choices.length > 1 && (
        <Line label={t("mail-answers")} after={item && mailOf(item).data?.is_third_party && <Badge tone="warn">{t("mail-answers-third-party")}</Badge>}>
          <select id="mail-answers" value={choiceOf(draft)} onChange={(event) => change(chat, replyTo(chat, chosen(chat, event.currentTarget.value)) ?? {})}>
            {choices.map((item, at) => {
              const value = choiceOf(placeOf(item));
              const mail = mailOf(item).data;
              const facts = [visibleName(mail?.from?.address), dateTime(item.at), visibleName(mail?.subject)];
              return <option key={value} value={value}>{at + 1}. {facts.filter(Boolean).join(" · ")}</option>;
            })}
          </select>
        </Line>
      )}
      <Headers owner={chat} draft={draft} prefix="mail" />
    </div>
  );
}

export function ReplyExtras({ chat }: { chat: Chat }): VNode | null {
  const draft = draftOf(chat);
  if (!draft) return null;
  const item = chosen(chat, choiceOf(draft));
  const quote = item && mailOf(item).data?.reply?.quote;
  return (
    <div class="envelope envelope-extras" onKeyDown={(event) => event.key === "Enter" && !event.altKey && event.stopPropagation()}>
      {quote && draft.quote && <blockquote tabindex={0} dir="auto" aria-label={t("mail-fold-quote")}>{visible(quote)}</blockquote>}
      <div class="mail-line">
        {quote && <label class="envelope-check"><input type="checkbox" id="mail-quote" checked={draft.quote} onChange={() => change(chat, { quote: !draft.quote })} />{t("mail-quote")}</label>}
        <span class="grow" />
        <SignatureNote draft={draft} />
      </div>
      <Attachments owner={chat} draft={draft} />
    </div>
  );
}
