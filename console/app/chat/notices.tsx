// What stands above the conversation: the connection, opening hours, nobody online, and the place in the queue.

import { Clock, Hourglass, Moon } from "lucide-preact";
import type { VNode } from "preact";
import { openingTime } from "../lib/dates";
import { visibleName, waitMessage } from "../lib/text";
import { Button } from "../ui/button";
import { CallBar } from "./call";
import { linkState, send } from "./connection";
import { lastOf } from "./contact";
import { DetailsForm } from "./details";
import { t } from "./messages";
import { dueForm, profile } from "./profile";
import { closed, face, isPutOff, isStaffed, items, position, stage } from "./state";

/** Where the inbox sends replies by e-mail: says so, and asks for an address if none is known. */
function ByEmail(): VNode | null {
  if (!face.value.email_replies || (closed.value && !closed.value.takes_messages)) return null;
  const { email } = profile.value;
  return (
    <>
      <span class="by-email">{t(email ? "by-email" : "by-email-ask")} <bdi>{visibleName(email)}</bdi></span>
      {!email && !dueForm.value?.fields.includes("email") && <DetailsForm kind="address" fields={["email"]} />}
    </>
  );
}

const isAway = (): boolean => !!closed.value || isStaffed.value === false;
const hasLeftMessage = (): boolean => stage.value === "waiting" && lastOf(items.value, "began", "customer")?.kind === "customer";
/** Who will be answered later has no use for a place in the queue. */
const isAnsweredLater = (): boolean => !!closed.value || (isAway() && hasLeftMessage());

function Away(): VNode | null {
  const hours = closed.value;
  if (stage.value === "serving" || !isAway()) return null;
  return (
    <section class={hours ? "chat-card closed" : "chat-card closed nobody"} role="status">
      {hours ? <Clock size={18} aria-hidden /> : <Moon size={18} aria-hidden />}
      <div class="chat-card-text">
        {hours && <strong>{hours.opens_at ? t("closed-until", { time: openingTime(hours.opens_at) }) : t("closed")}</strong>}
        <span>{t(hours && !hours.takes_messages ? "closed-come-back" : `${hours ? "closed" : "nobody"}-${hasLeftMessage() ? "have" : "leave"}-message`)}</span>
        <ByEmail />
      </div>
    </section>
  );
}

function Waiting(): VNode {
  const place = position.value;
  const hasAskedForLater = lastOf(items.value, "began", "callback_asked")?.kind === "callback_asked";
  return (
    <section class="chat-card standing" aria-live="polite">
      <Hourglass size={18} aria-hidden />
      <div class="chat-card-text">
        <strong>{place ? t("waiting-position", { position: place.position, waiting: place.waiting }) : t("waiting")}</strong>
        <span>{t(...waitMessage(place?.wait_ms))} {t("wait-kept")}</span>
        {!hasAskedForLater && <Button small id="later" onClick={() => send("call_back")}>{t("answer-later")}</Button>}
        {hasAskedForLater && !isAway() && <ByEmail />}
      </div>
    </section>
  );
}

export function Notices(): VNode {
  return (
    <>
      <div class="chat-link link" data-state={linkState.value} role="status">{t(`state-${linkState.value}`)}</div>
      <CallBar />
      <Away />
      {stage.value === "waiting" && !isPutOff.value && !isAnsweredLater() && <Waiting />}
    </>
  );
}
