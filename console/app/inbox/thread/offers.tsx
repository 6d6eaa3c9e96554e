// The offers, side by side in the agent's bar, oldest first.

import { useComputed } from "@preact/signals";
import { ChevronRight, X } from "lucide-preact";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { duration } from "../../lib/format";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { accept } from "../state/actions";
import { everySecond } from "../state/clock";
import { isAsked } from "../state/outbox";
import { agentName } from "../state/people";
import { invitations, offers, placeFacts } from "../state/store";
import { t } from "../state/text";
import type { Offer } from "../state/types";
import { askWhyDeclined } from "./dialogs";

const URGENT_MS = 5_000;

function titleOf(offer: Offer): string {
  const invitation = invitations.value.get(offer.offer);
  if (!invitation) return visibleName(offer.customer) || t("offer");
  return t(invitation.role === "consult" ? "offer-consult" : "offer-conference", { name: invitation.by ? agentName(invitation.by) : t("agent-other") });
}

function OfferCard({ offer }: { offer: Offer }): VNode {
  everySecond();
  const leftMs = Math.max(0, offer.until - performance.now());
  const seconds = Math.ceil(leftMs / 1000);
  const waitedMs = (offer.waited_ms ?? offer.now - (offer.waiting_since ?? offer.now)) + performance.now() - offer.seenAt;
  const isAccepted = useComputed(() => isAsked("accept", "offer", offer.offer)).value;
  const role = invitations.value.get(offer.offer)?.role;
  const facts = [...placeFacts(offer.queue, visibleName(offer.channel)), visibleName(offer.class)].filter(Boolean);
  return (
    <article class="offer" data-role={role} data-offer={offer.offer} data-left={Math.round(leftMs)}>
      <span class="offer-count" role="timer" aria-live="off" data-urgent={leftMs < URGENT_MS ? "" : undefined} style={{ "--left": leftMs / Math.max(1, offer.timeout_ms) }}>
        {seconds < 100 ? seconds : `${Math.ceil(seconds / 60)}′`}
      </span>
      <div class="grow" title={[titleOf(offer), ...facts].join(" · ")}>
        <div class="offer-title ellipsis"><bdi>{titleOf(offer)}</bdi>{offer.returned && !role && <em>{t("offer-returned")}</em>}</div>
        <div class="offer-facts ellipsis">
          {!role && <span class="soft" aria-live="off">{t(offer.returned ? "offer-asked" : "offer-waited", { time: duration(waitedMs) })}</span>}
          {facts.map((fact) => <span><bdi>{fact}</bdi></span>)}
        </div>
      </div>
      <Button kind="primary" small class="accept" title={`${t("accept")} (Alt Enter)`} disabled={isAccepted || leftMs === 0} onClick={() => accept(offer)}>
        {t(leftMs === 0 ? "offer-expiring" : isAccepted ? "offer-accepting" : "accept")}
      </Button>
      <Button kind="quiet" small class="icon decline" icon={X} title={`${t("decline")} (Esc)`} onClick={() => askWhyDeclined(offer)}>
        <span class="unseen">{t("decline")}</span>
      </Button>
    </article>
  );
}

/** Scrolls to the next offer, and from the last back to the first. */
function showNext(row: HTMLElement | null): void {
  if (!row) return;
  const isAtEnd = row.scrollLeft + row.clientWidth >= row.scrollWidth - 1;
  row.scrollLeft = isAtEnd ? 0 : row.scrollLeft + (row.firstElementChild?.clientWidth ?? 0);
}

export function Offers(): VNode {
  const all = offers.value;
  const row = useRef<HTMLDivElement>(null);
  const label = t("offers-count", { count: all.length });
  return (
    <>
      <div ref={row} class="offers" role="region" aria-label={t("offer")} aria-live="assertive">
        {all.map((offer) => <OfferCard key={offer.offer} offer={offer} />)}
      </div>
      <button type="button" class="badge accent offers-total" title={label} aria-label={label} disabled={all.length < 2} onClick={() => showNext(row.current)}>
        {all.length}<ChevronRight size={12} aria-hidden />
      </button>
    </>
  );
}
