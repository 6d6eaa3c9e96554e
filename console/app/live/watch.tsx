// One conversation under a supervisor's eye. Watching only reads; listen, whisper and barge join it through the reader's own seat.

import { X } from "lucide-preact";
import type { RefObject, VNode } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { ok, type Schemas } from "../api/client";
import { beforeSignOut, inTenant, may, staff } from "../api/session";
import { Explanation } from "../conversations/explanation";
import { CustomerFacts, StaffTranscript } from "../conversations/transcript";
import { duration } from "../lib/format";
import { useLoad } from "../lib/hooks";
import { hrefOf, navigate } from "../lib/route";
import { isComposing } from "../lib/text";
import { Avatar } from "../ui/avatar";
import { IconButton } from "../ui/button";
import { Loading, Problem } from "../ui/feedback";
import { agentName, agentNames, type LiveView, queueName } from "../ui/names";
import { agentOf, type Contact, isKept, stageOf } from "./contact";
import { customerName, readCustomer, readItems } from "./customers";
import { Guest } from "./guest";
import { ownSeat, Reassign, seatPort, Speak } from "./intervene";
import { t } from "./messages";
import "./watch.css";

type Row = Schemas["TranscriptRow"];

const POLL_MS = 400;
const ITEMS_PER_REQUEST = 500;
/** After these, the reader's seat may have joined or left. */
const MOVES = ["joined", "left", "transferred", "pending", "ended"];

/** Leaves the conversation when the panel closes, the page closes or the reader signs out. */
function useGuest(conversation: string, seat?: string): Guest | undefined {
  const guest = useMemo(() => (seat ? new Guest(conversation, seatPort(seat)) : undefined), [seat]);
  useEffect(() => {
    if (!guest) return;
    beforeSignOut.add(guest.leave);
    addEventListener("pagehide", guest.leaveAtOnce);
    return () => {
      beforeSignOut.delete(guest.leave);
      removeEventListener("pagehide", guest.leaveAtOnce);
      // If this fails, the seat still leaves when the agent's part ends.
      guest.leave().catch(() => {});
    };
  }, [guest]);
  return guest;
}

/** Takes the focus, gives it back, and stays as high as the area that scrolls around it. */
function usePanel(): RefObject<HTMLElement | null> {
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    const [before, area] = [document.activeElement, panel.current?.closest(".shell-section")];
    const resized = new ResizeObserver(() => panel.current?.style.setProperty("--watch-height", `${area?.clientHeight}px`));
    if (area) resized.observe(area);
    panel.current?.focus({ preventScroll: true });
    return () => {
      resized.disconnect();
      if (before instanceof HTMLElement && document.activeElement === document.body) before.focus({ preventScroll: true });
    };
  }, []);
  return panel;
}

function statusOf(view: LiveView, contact: Contact, agent?: string): string[] {
  const [seat, until] = [agentOf(contact), contact.assignment?.until_ms];
  const left = until && t("time-left", { time: duration(until - view.at_ms) });
  return [t(`stage-${stageOf(contact)}`), contact.queue && queueName(view, contact.queue), seat && agentName(agent, seat), left].flatMap((part) => part || []);
}

export function Watch({ view, conversation }: { view: LiveView; conversation: string }): VNode {
  const mayAct = may("act_at_any_seat");
  const seat = mayAct ? ownSeat() : undefined;
  const guest = useGuest(conversation, seat);
  const read = useRef<Row[]>([]);
  const panel = usePanel();
  const record = useLoad(() => readCustomer(conversation), []).data;
  const { data, error, reload } = useLoad(async () => {
    const { n, contact } = await ok(staff.GET("/v1/tenants/{tenant}/conversations/{conversation}", { params: { path: inTenant({ conversation }) } }));
    const newest = (): number => read.current.at(-1)?.n ?? 0;
    // Every read of a transcript is audited, so it is read only when it has grown.
    while (newest() < n) {
      const rows = await readItems(conversation, newest(), ITEMS_PER_REQUEST);
      if (rows.length === 0) break;
      if (rows.some(({ item }) => MOVES.includes(item))) await guest?.refresh();
      read.current = [...read.current, ...rows.filter((row) => row.n > newest())];
    }
    return { contact, rows: read.current, agent: Object.values(await agentNames([agentOf(contact)]))[0] };
  }, [], POLL_MS);

  const close = (): void => navigate(hrefOf(["live"]));
  function closeOnEscape(event: KeyboardEvent): void {
    // Not from a field: it would throw a draft away.
    if (event.key === "Escape" && !isComposing(event) && !(event.target as Element).closest("input, select, dialog")) close();
  }
  const contact = data?.contact;
  const stage = contact ? stageOf(contact) : data && "ended";
  const id = contact?.contact ?? data?.rows.findLast((row) => row.item === "began")?.contact;
  const name = customerName(record, data?.rows ?? []);
  const status = contact ? statusOf(view, contact, data.agent) : [t(data ? "contact-ended" : "loading")];
  function speak(): VNode {
    if (!guest) return <p class="hint" id="no-seat">{t("no-seat")}</p>;
    if (contact?.seat === seat) return <p class="hint">{t("own-contact")} <a href={hrefOf(["inbox", conversation])}>{t("open-inbox")}</a></p>;
    const edge = data?.rows.findLast((row) => row.item === "call" && ["started", "dialled", "ended"].includes(row.event ?? ""));
    return <Speak guest={guest} isCall={Boolean(edge && edge.event !== "ended")} reload={reload} />;
  }
  return (
    <aside class="watch" id="watch" tabindex={-1} ref={panel} aria-label={t("watch")} data-state={stage} onKeyDown={closeOnEscape}>
      <header>
        <Avatar name={name} size={38} />
        <div class="grow">
          <h2 class="ellipsis"><bdi>{name || (id ? t("contact-numbered", { id }) : t("watch"))}</bdi></h2>
          <p class="hint" id="status">{status.map((part, at) => <>{at > 0 && " · "}<bdi>{part}</bdi></>)}</p>
        </div>
        <IconButton id="close" icon={X} label={t("close")} onClick={close} />
      </header>
      <Problem error={error} />
      {data && <CustomerFacts items={data.rows} />}
      {data ? <StaffTranscript conversation={conversation} items={data.rows} follows /> : !error && <Loading />}
      <footer class="stack">
        {mayAct && stage === "in_service" && speak()}
        {mayAct && contact && (stage === "in_service" || stage === "waiting" || isKept(stage)) && <Reassign key={stage} view={view} contact={contact} reload={reload} />}
        {id && <Explanation key={id} contact={id} />}
      </footer>
    </aside>
  );
}
