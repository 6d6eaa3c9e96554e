// Search and reading of past conversations: those that this agent handled or has team access to, or all of the customer on screen.

import { signal } from "@preact/signals";
import { ArrowLeft, History, RotateCcw, Search, Tag } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { ok } from "../../api/client";
import { desk, DESK_CONTACTS_PAGE } from "../../api/session";
import { hasNoWord, isComposing } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { Button } from "../../ui/button";
import { Badge } from "../../ui/feedback";
import { Dialog } from "../../ui/overlay";
import { type PageOf, usePaged, useSettled } from "../../ui/paged";
import { fullId } from "../list/model";
import { expectConversation, take } from "../state/actions";
import { useCommands } from "../state/commands";
import { hexSeat } from "../state/people";
import { afterDraw, closeDialog, dialog, focusOn, openDetails, openDialog, selected } from "../state/screen";
import { hasClaim, isOwn } from "../state/store";
import { t } from "./messages";
import { customerOf, factsOf, openingOf, type Past, PastTranscript } from "./past";
import { isKeptByMe } from "./record";
import "./history.css";

const DIALOG = "history";
const start = signal<{ conversation: string; text: string; reading?: Past }>({ conversation: "", text: "" });

/** With a conversation, that customer's contacts; otherwise all that the agent may read. */
export function openHistory(conversation = "", text = "", reading?: Past): void {
  start.value = { conversation, text, reading };
  openDialog(DIALOG);
}

async function search(conversation: string, q: string, cursor?: string): Promise<PageOf<Past>> {
  if (hasNoWord(q)) return { rows: [] };
  const query = { q: q || undefined, conversation: conversation ? fullId(conversation) : undefined, cursor, limit: DESK_CONTACTS_PAGE };
  const asSearch = () => ok(desk.GET("/v1/desk/contacts", { params: { query: { ...query, scope: "team" } } }));
  // The directory knows more of a customer's conversations, but it cannot be searched, and closes with the contact.
  const page = await (query.conversation && !q
    ? ok(desk.GET("/v1/desk/conversations/{conversation}/customer/contacts", { params: { path: { conversation: query.conversation }, query: { cursor, limit: DESK_CONTACTS_PAGE } } })).catch(asSearch)
    : asSearch());
  return { ...page, rows: page.contacts, next: page.next_cursor };
}

function Reader({ past, onBack }: { past: Past; onBack(): void }): VNode {
  useLayoutEffect(() => focusOn("#past-transcript"), []);
  function reopen(): void {
    closeDialog();
    expectConversation(past.conversation);
    take(past);
  }
  const mayReopen = past.ended_ms && !past.call && past.agent && isOwn(hexSeat(past.agent));
  return (
    <>
      <div class="history-head">
        <Button small id="history-back" icon={ArrowLeft} onClick={onBack}>{t("back")}</Button>
        <div class="grow"><strong><bdi>{customerOf(past)}</bdi></strong><p class="hint">{factsOf(past)}</p></div>
        {mayReopen && <Button small id="history-reopen" icon={RotateCcw} onClick={reopen}>{t("reopen")}</Button>}
      </div>
      <PastTranscript past={past} />
    </>
  );
}

function Results({ rows, picked, onRead }: { rows: Past[]; picked: number; onRead(past: Past): void }): VNode {
  return (
    <ul class="history-results">
      {rows.map((past, at) => (
        <li key={past.contact}>
          <button type="button" class={at === picked ? "picked" : undefined} data-contact={past.contact} onClick={() => onRead(past)}>
            <Avatar name={customerOf(past)} size={34} />
            <span class="grow">
              <span class="history-title"><strong class="ellipsis"><bdi>{customerOf(past)}</bdi></strong><small class="hint ellipsis">{factsOf(past)}</small></span>
              <span class="hint ellipsis"><bdi>{openingOf(past)}</bdi></span>
            </span>
            {!past.ended_ms && <Badge tone="accent">{t("still-open")}</Badge>}
          </button>
        </li>
      ))}
    </ul>
  );
}

function Finder(): VNode {
  const [conversation, setConversation] = useState(start.peek().conversation);
  const [text, setText] = useState(start.peek().text);
  const [reading, setReading] = useState(start.peek().reading);
  const [picked, setPicked] = useState(0);
  const q = useSettled(text.trim());
  const found = usePaged((after) => search(conversation, q, after), `${conversation} ${q}`);
  // Rows of the search before must not be opened.
  const rows = q === text.trim() ? found.rows : undefined;
  const state = found.error ? "failed" : !rows || found.busy ? "loading" : "loaded";
  const chat = selected.value;
  useEffect(() => setPicked(0), [q, conversation]);

  function back(): void {
    setReading(undefined);
    focusOn("#search");
  }

  function onKeyDown(event: KeyboardEvent): void {
    if (isComposing(event)) return;
    const isTyping = (event.target as Element).id === "search";
    const by = ({ ArrowDown: 1, ArrowUp: -1 } as Record<string, number>)[event.key];
    if (reading ? event.key !== "Escape" : !by && !(event.key === "Enter" && isTyping)) return;
    event.preventDefault();
    if (reading) return back();
    if (!rows?.length) return;
    if (!by) return setReading(rows[picked]);
    setPicked((picked + by + rows.length) % rows.length);
    afterDraw(() => {
      const row = document.querySelector<HTMLElement>(".history-results .picked");
      row?.scrollIntoView({ block: "nearest" });
      if (!isTyping) row?.focus();
    });
  }

  const scope = (id: string, of: string): VNode => (
    <Button small kind="quiet" id={id} aria-pressed={Boolean(conversation) === Boolean(of)} onClick={() => (setConversation(of), focusOn("#search"))}>{t(id)}</Button>
  );
  return (
    <Dialog wide title={t("history")} onClose={closeDialog}>
      <div class="sheet history" data-open="history" onKeyDown={onKeyDown}>
        {reading ? <Reader past={reading} onBack={back} /> : (
          <>
            <div class="history-search">
              <Search size={16} aria-hidden />
              <input id="search" type="text" autofocus autocomplete="off" maxlength={64} value={text} aria-label={t("history-search")}
                placeholder={t("history-search")} onInput={(event) => setText(event.currentTarget.value)} />
            </div>
            <div class="history-head">
              {scope("history-mine", "")}
              {chat && (hasClaim(chat) || isKeptByMe(chat)) && scope("history-customer", chat.conversation)}
              <small class="hint" id="history-state" role="status" data-state={state}>
                {state === "loaded" ? !rows?.length && !found.more && t("history-none") : t(`history-${state}`)}
              </small>
            </div>
            <Results rows={rows ?? []} picked={picked} onRead={setReading} />
            {rows && found.more && <Button small id="history-more" onClick={found.more}>{t("history-more")}</Button>}
          </>
        )}
      </div>
    </Dialog>
  );
}

export function HistoryDialog(): VNode | null {
  // The panel may be folded away, so its shortcut is registered here.
  useCommands(() => [
    { label: t("history"), keys: "Alt H", icon: History, run: () => openHistory() },
    selected.peek() && { label: t("tag-add"), keys: "Alt G", icon: Tag, run: () => openDetails("#tag") },
  ]);
  return dialog.value === DIALOG ? <Finder /> : null;
}
