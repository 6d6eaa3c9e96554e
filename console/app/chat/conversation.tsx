// The conversation as the customer reads it, and the welcome before it begins.

import { Bot, Headset } from "lucide-preact";
import type { VNode } from "preact";
import { dateTime } from "../lib/dates";
import { language } from "../lib/language";
import { itemText } from "../lib/text";
import { type Entry, unavailableEntry } from "../transcript/entries";
import { isAutomatic, type Item, type Outgoing } from "../transcript/item";
import { richText } from "../transcript/links";
import { shared } from "../transcript/messages";
import { Transcript } from "../transcript/transcript";
import { fetchFile, sendAgain, sendMessage } from "./actions";
import { agentName, authorOf } from "./agents";
import { Choices, type Question, questionsOf } from "./choices";
import { forCustomer, isContinued, isReply } from "./contact";
import { reasonText, t } from "./messages";
import type { Command } from "./outbox";
import { closed, face, isStaffed, isTurnedAway, isWithAi, items, outbox, stage, typist, unreadAfter } from "./state";
import { Survey } from "./survey";
import { TranscriptButton } from "./transcript-mail";
import { videoText } from "./video";

const PLAIN_EVENTS = ["queued", "assigned", "joined", "gone", "transferred", "callback_asked", "callback_missed", "customer_ended_chat"];

function endText({ exit = "", reason }: Item): string {
  if (exit === "refused") return t(reason === "closed" ? "ended-closed" : reason === "queue full" ? "ended-full" : "ended-refused");
  return t(exit === "served" ? "ended-served" : /left|abandoned/.test(exit) ? "ended-left" : "ended-other");
}

function eventText(item: Item): string | undefined {
  const { kind } = item;
  if (kind === "ended") return endText(item);
  if (kind === "video") return videoText(item);
  if (kind === "order_made") return t("order-made", { due: dateTime(item.due ?? 0) });
  if (kind === "assigned" && item.ai) return t("assigned-ai");
  const name = agentName(item);
  if (name && ["assigned", "joined", "gone"].includes(kind)) return t(kind === "gone" ? "gone-named" : "assigned-named", { name });
  const id = kind === "call" ? `call-${item.event}` : kind === "peak_offer" ? `offer-${item.offers?.at(-1)}` : PLAIN_EVENTS.includes(kind) && kind;
  return id && t.has(id) ? t(id) : undefined;
}

function entryOf(item: Item, lastMessage?: Item, question?: Question): Entry | undefined {
  if (item.kind === "survey") return { type: "custom", item, node: <Survey item={item} /> };
  if (item.kind === "customer") {
    return { type: "message", item, text: item.text, author: shared("you"), isOutgoing: true, class: "own", status: item === lastMessage ? shared("sent") : undefined };
  }
  if (isReply(item)) {
    const name = agentName(item);
    const avatar = name ? { name } : { icon: item.ai ? Bot : Headset };
    const extra = question && <Choices question={question} onChoose={sendMessage} />;
    const content = { text: question?.text ?? itemText(item), isMarkdown: item.ai && item.kind === "agent", extra };
    return { type: "message", item, ...content, author: isAutomatic(item, items.value) ? shared("automatic-message") : authorOf(item), isOutgoing: false, class: item.ai ? "ai" : "other", avatar };
  }
  const text = eventText(item);
  return text ? { type: "event", item, text, tone: item.exit === "refused" ? "warn" : undefined } : undefined;
}

function outgoingOf(command: Command): Outgoing {
  const { id, body, failed, sent } = command;
  return {
    id,
    text: body.text ?? body.name ?? "",
    state: failed ? "failed" : "sending",
    status: failed ? t("failed", { why: reasonText(failed) }) : sent ? undefined : t("pending"),
    retry: () => sendAgain(command),
    discard: () => outbox.remove(command),
  };
}

function Welcome({ isAlone }: { isAlone: boolean }): VNode {
  const greeting = face.value.greeting?.[language.value];
  return (
    <li class="chat-welcome greeting" data-alone={isAlone || undefined}>
      <span class="chat-welcome-icon"><Headset size={26} aria-hidden /></span>
      <p dir="auto">{greeting ? richText(greeting) : t("greeting")}</p>
      {isAlone && isStaffed.value && !closed.value && <span class="hint">{t("welcome-online")}</span>}
    </li>
  );
}

export function Conversation(): VNode {
  const unshown = outbox.commands.value.filter((one) => one.path === "message" && !one.shown);
  const outgoing = unshown.map(outgoingOf);
  const questions = questionsOf(items.value, unshown.filter((one) => !one.failed).map((one) => one.body));
  const shown = forCustomer(items.value);
  const lastMessage = outgoing.length ? undefined : shown.findLast((item) => item.kind === "customer" || isReply(item) || item.kind === "ended");
  const entries = shown.flatMap((item, at) =>
    item.unavailable ? unavailableEntry(item, shown[at - 1]) : (entryOf(item, lastMessage, questions.get(item.n)) ?? []));
  return (
    <Transcript
      label={t("log")}
      entries={entries}
      outgoing={outgoing}
      ownClass="own"
      fetchFile={fetchFile}
      unreadAfter={unreadAfter.value}
      typing={typist.value ? `${authorOf({ seat: typist.value, ai: isWithAi.value })} ${shared("typing")}` : undefined}
      before={<Welcome isAlone={!entries.length && !outgoing.length} />}
      after={stage.value === "ended" && !isTurnedAway.value && <li class="transcript-event event chat-again">{!isContinued(items.value) && t("again")}<TranscriptButton /></li>}
    />
  );
}
