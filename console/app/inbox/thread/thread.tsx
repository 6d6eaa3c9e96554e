// The conversation on screen: its header, its transcript, and below them what the agent can do next.

import { useComputed } from "@preact/signals";
import { EyeOff, MessagesSquare, RotateCcw, WifiOff } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ok } from "../../api/client";
import { desk, staff } from "../../api/session";
import { visibleName } from "../../lib/text";
import type { Attachment, Item, Outgoing } from "../../transcript/item";
import { withMails } from "../../transcript/order";
import { StaffTranscript } from "../../transcript/staff";
import { Button } from "../../ui/button";
import { Empty, Loading } from "../../ui/feedback";
import { VideoPanel } from "../../video/desk";
import { Composer } from "../compose";
import { deskTenant } from "../list/access";
import { mentionSource } from "../list/mentions";
import { MailItem } from "../mail";
import { withMerged } from "../mail/thread";
import { Linked } from "../panel/linked";
import { CallBar, CallbackBar, fetchAudio } from "../phone";
import { CampaignBar } from "../phone/campaign";
import { discardUnsent, lastClosed, reopenLast, retryUnsent } from "../state/actions";
import { type Chat, sameId } from "../state/chat";
import { pendingOf } from "../state/outbox";
import { agentName, lookUp, wasMe } from "../state/people";
import { refreshPreview } from "../state/preview";
import { firstUnread, isLookingAt } from "../state/screen";
import { hasClaim, isOwn, isRestored, knownName, presence, queueName } from "../state/store";
import { t, whyText } from "../state/text";
import { Handover, ServedBanners, Unclaimed } from "./banners";
import { Header } from "./header";
import { WrapUp } from "./wrap-up";
import "./thread.css";

const PREVIEW_EVERY_MS = 5_000;

function outgoingOf(chat: Chat): Outgoing[] {
  const isServed = chat.isServed.value;
  const failed = chat.unsent.value.map((one): Outgoing => ({
    id: one.id,
    text: one.text,
    state: "failed",
    isNote: one.kind === "note",
    status: one.why && `${t("unsent")} · ${whyText(one.why)}`,
    retry: isServed ? () => retryUnsent(chat, one) : undefined,
    discard: () => discardUnsent(chat, one),
  }));
  const sending = pendingOf(chat).map(({ id, frame }): Outgoing => ({ id, text: frame.text ?? frame.name ?? "", state: "sending", isNote: frame.type === "whisper" }));
  // Once the chat is over, the draft that is not in the field cannot be switched to.
  const isNote = !chat.internal.value;
  const hidden = isServed ? "" : chat.drafts[isNote ? "note" : "reply"].value;
  return [...failed, ...sending, ...(hidden.trim() ? [{ id: "draft", text: hidden, state: "failed" as const, isNote }] : [])];
}

export function fetchFile(chat: Chat, { file }: Attachment, item: Item): Promise<Blob> {
  const conversation = (item.isMerged && item.conversation) || chat.conversation;
  if (chat.source !== "staff") {
    // A claim alone would do, but it may end before the request arrives.
    return ok(desk.GET("/v1/desk/files/{file}", { params: { path: { file }, query: { conversation } }, parseAs: "blob" }));
  }
  return ok(staff.GET("/v1/tenants/{tenant}/conversations/{conversation}/files/{file}", { params: { path: { ...deskTenant(), conversation, file } }, parseAs: "blob" }));
}

/** Without the marks that isolate the name, which a message would show as hidden characters. */
const fileNote = ({ name }: Attachment): string => t("preview-file", { name: visibleName(name) }).replace(/[\u2068\u2069]/g, "");

/** Who only reads along cannot download files, so they are just named. An e-mail's file is the e-mail itself. */
const withFilesNamed = (items: Item[]): Item[] => items.map(({ file, ...item }) =>
  (file && item.kind !== "mail" ? { ...item, text: [item.text, fileNote(file)].filter(Boolean).join("\n") } : item));

function Log({ chat }: { chat: Chat }): VNode {
  const [unreadFrom] = useState(firstUnread.peek());
  const isOwnSource = chat.source === "desk";
  const outgoing = useComputed(() => outgoingOf(chat)).value;
  const mention = useComputed(() => mentionSource.entries.find((one) => sameId(one.conversation, chat.conversation))?.mention?.n).value;
  // The e-mails that a ticket's customer has sent.
  const letters = useComputed(() => withMails(chat.originItems.value).filter((item) => item.kind === "mail" && !item.seat)).value;

  function renderItem(item: Item): VNode | undefined {
    // Whoever arrives may be new on their seat.
    if (["assigned", "joined"].includes(item.kind) && item.seat && !item.ai && !isOwn(item.seat)) lookUp(item.seat, item.at);
    const letter = item.kind === "customer" && letters.find(({ at, text }) => at === item.at && text === item.text);
    if (letter) return <MailItem item={letter} />;
    return item.kind === "mail" && isOwnSource ? <MailItem item={item} chat={chat} /> : undefined;
  }

  return (
    <StaffTranscript
      items={chat.items.value}
      customer={knownName(chat)}
      agentName={agentName}
      isOwn={wasMe}
      queueName={queueName}
      fetchFile={(file, item) => fetchFile(chat, file, item)}
      filesOnRequest={chat.source === "staff"}
      fetchAudio={isOwnSource ? fetchAudio : undefined}
      arrange={isOwnSource ? (items) => withMerged(chat, items) : chat.source === "shared" ? withFilesNamed : undefined}
      match={hasClaim(chat) ? undefined : mention}
      renderItem={renderItem}
      unreadAfter={unreadFrom === null ? undefined : unreadFrom - 1}
      outgoing={outgoing}
      typing={chat.isTyping.value}
      before={chat.isServed.value && <Linked chat={chat} />}
    />
  );
}

function Body({ chat }: { chat: Chat }): VNode {
  const reading = chat.reading.value;
  // No frames come without a claim. A staff grant's reads are audited, so they are not repeated.
  const isPolled = chat.phase.value === "preview" && (chat.source === "shared" || reading === "hidden");
  useEffect(() => {
    if (!isPolled) return;
    const timer = setInterval(() => isLookingAt(chat) && refreshPreview(chat), PREVIEW_EVERY_MS);
    return () => clearInterval(timer);
  }, [isPolled]);
  if (reading === "loaded") return <Log chat={chat} />;
  return (
    <div class="thread-blank">
      {reading === "loading" && <Loading />}
      {reading === "hidden" && <Empty icon={EyeOff} title={t("preview-hidden")}><p>{t("preview-hidden-lead")}</p></Empty>}
      {reading === "failed" && <Empty icon={WifiOff} title={t("preview-failed")}><Button onClick={() => refreshPreview(chat)}>{t("retry")}</Button></Empty>}
    </div>
  );
}

export function Thread({ chat }: { chat: Chat }): VNode {
  const phase = chat.phase.value;
  // The text field stays in its place, and keeps the focus, when the chat ends.
  return (
    <section class="chat thread" data-conversation={chat.conversation} data-phase={phase} aria-labelledby="customer-name">
      <Header chat={chat} />
      <CallBar chat={chat} />
      <CampaignBar chat={chat} />
      <CallbackBar chat={chat} />
      <Handover chat={chat} />
      <VideoPanel chat={chat} />
      <Body chat={chat} />
      <div class="thread-footer">
        {phase === "active" && <ServedBanners chat={chat} />}
        {phase === "wrap-up" && <WrapUp chat={chat} />}
        {!hasClaim(chat) && (chat.reading.value !== "loading" || chat.listed.value) && <Unclaimed chat={chat} />}
      </div>
      {phase !== "preview" && chat.role.value !== "monitor" && <Composer chat={chat} />}
    </section>
  );
}

export function Welcome(): VNode {
  const closed = lastClosed.value;
  if (!isRestored.value) return <div class="thread-blank"><Loading /></div>;
  return (
    <div class="thread-blank">
      <Empty icon={MessagesSquare} title={t("welcome")}>
        <p>{t(presence.value === "ready" ? "chats-none-ready" : "chats-none-lead")}</p>
        {closed && <Button id="reopen-last" icon={RotateCcw} onClick={reopenLast}>{t("reopen-last")}</Button>}
        <p class="thread-tips"><span><kbd>Ctrl K</kbd> {t("palette")}</span><span><kbd>F1</kbd> {t("help")}</span></p>
      </Empty>
    </div>
  );
}
