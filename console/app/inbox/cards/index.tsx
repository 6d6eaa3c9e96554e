// Next-best action: up to three cards above the composer. A click only drafts a reply or opens a dialog.

import { signal, useComputed } from "@preact/signals";
import { Wrench, X } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { desk, deskGrant } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { IconButton } from "../../ui/button";
import { fieldElement, selectVariable } from "../compose/field";
import { fill, variablesOf } from "../compose/text";
import type { Chat } from "../state/chat";
import { useCommands } from "../state/commands";
import { dialog, openDialog } from "../state/screen";
import { catalogue, profileOf, queueName } from "../state/store";
import { ActionDialog, draftReply, type Offered, ownTenant } from "./dialog";
import { t } from "./messages";
import "./cards.css";

type Card = Schemas["ActionCard"];

const DIALOG = "action";
/** A click on a card that has only just taken its place was meant for something else. */
const SETTLES_MS = 600;
const RETRY_MS = 5_000;
const DONE_MAX = 30;
/** What the tenant has. It outlasts a conversation, so that the next one has its layout from the start. */
const offered = signal<Offered>({ in_use: false, forms: {}, tools: {} });
/** The cards that were used or dismissed, each with its contact. */
const done = new WeakMap<Chat, [contact: string, card: string][]>();

function reasonText({ kind, value }: Schemas["CardReason"]): string {
  if (kind !== "signal") return t(`why-${kind}`, { value: kind === "queue" ? queueName(value) : visibleName(value) });
  return t.has(`alert-${value}`) ? t(`alert-${value}`) : t("alert-topic", { topic: t(`topic-${value}`) });
}

function One({ card, disabled, use, dismiss }: { card: Card; disabled: boolean; use(): void; dismiss(): void }): VNode {
  const [isFresh, setFresh] = useState(true);
  useEffect(() => {
    const timer = setTimeout(() => setFresh(false), SETTLES_MS);
    return () => clearTimeout(timer);
  }, []);
  const [title, why] = [t(`do-${card.action.kind}`, { title: visibleName(card.title) }), card.reasons.map(reasonText).join(" · ")];
  return (
    <div class="next-card" data-card={card.id}>
      <button type="button" data-use title={`${title}\n${why}`} disabled={disabled || isFresh} onClick={use}>
        <strong class="ellipsis">{title}</strong><small class="hint">{why}</small>
      </button>
      <IconButton small data-dismiss icon={X} label={t("draft-dismiss")} disabled={disabled || isFresh} onClick={dismiss} />
    </div>
  );
}

/** The row of cards, and the button that offers every tool and form. For a component that is keyed by the chat. */
export function useCards(chat: Chat): { row: VNode; button: VNode | false } {
  const [chosen, choose] = useState<{ action: Card["action"]; onDone(): void }>();
  const [turn, setTurn] = useState(0);
  // The practice desk has no grant.
  const holds = Boolean(deskGrant.value) && chat.isServed.value && !chat.role.value;
  const heard = useComputed(() => chat.items.value.findLast(({ kind }) => ["customer", "profile", "picture"].includes(kind))?.n).value;
  const hasAny = (): boolean => Object.keys({ ...offered.value.forms, ...offered.value.tools }).length > 0;
  // Cards go at once when the customer writes, so no sales offer outlasts an angry message.
  const { data, error, reload } = useLoad(async () => {
    if (!holds) return undefined;
    const except = done.get(chat)?.filter(([contact]) => contact === chat.contact).map(([, card]) => card).join();
    const params = { path: { tenant: ownTenant(), conversation: chat.conversation }, query: { except } };
    const list = await ok(desk.GET("/v1/tenants/{tenant}/conversations/{conversation}/cards", { params }));
    offered.value = { in_use: list.in_use, forms: list.forms, tools: list.tools };
    return list;
  }, [holds, chat.claim.value, offered.value.in_use && heard, turn]);
  useEffect(() => {
    const timer = error ? setTimeout(reload, RETRY_MS) : undefined;
    return () => clearTimeout(timer);
  }, [error]);
  useLayoutEffect(() => () => void (dialog.peek() === DIALOG && (dialog.value = null)), []);

  function note({ id }: Card, verdict: "used" | "dismissed"): void {
    const contact = data?.contact ?? "";
    done.set(chat, [...(done.get(chat) ?? []).slice(-DONE_MAX), [contact, id]]);
    setTurn((before) => before + 1);
    const params = { path: { tenant: ownTenant(), card: id, contact } };
    // A lost verdict only makes the sample smaller.
    desk.POST(`/v1/tenants/{tenant}/cards/{card}/contacts/{contact}/${verdict}` as const, { params }).catch(() => {});
  }
  function open(card?: Card): void {
    if (card?.action.kind === "reply") {
      draftReply(chat, fill(card.action.text, variablesOf(profileOf(chat), catalogue.value.agent)), selectVariable);
      note(card, "used");
      return;
    }
    choose(card && { action: card.action, onDone: () => note(card, "used") });
    openDialog(DIALOG);
  }
  useCommands(() => [holds && hasAny() && { label: t("actions"), icon: Wrench, run: () => open() }]);

  const row = (
    <>
      {offered.value.in_use && !chat.role.value && (
        <section class="next-cards" aria-label={t("cards")}>
          {data?.cards.map((card, at) => (
            <One key={`${at} ${card.id}`} card={card} disabled={Boolean(chat.internal.value)} use={() => open(card)} dismiss={() => (note(card, "dismissed"), fieldElement()?.focus())} />
          ))}
          {(Boolean(error) || data?.cards.length === 0) && <small class="hint">{t(error ? "cards-failed" : "cards-none")}</small>}
        </section>
      )}
      {dialog.value === DIALOG && <ActionDialog chat={chat} offered={offered.value} first={chosen?.action} onDone={chosen?.onDone} />}
    </>
  );
  return { row, button: hasAny() && <IconButton small id="actions" icon={Wrench} label={t("actions")} disabled={!holds} aria-haspopup="dialog" onClick={() => open()} /> };
}
