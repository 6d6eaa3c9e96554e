// The customer's conversations on other channels above the thread, and the one that a ticket came from.
// The node decides at every read which of them may be shown.

import { Link2 } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ok } from "../../api/client";
import { desk } from "../../api/session";
import { dateTime } from "../../lib/dates";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import type { Item } from "../../transcript/item";
import { StaffItems } from "../../transcript/staff";
import { Button } from "../../ui/button";
import { fullId } from "../list/model";
import { MailItem } from "../mail";
import { mailOf } from "../mail/thread";
import { type Chat, sameId } from "../state/chat";
import { agentName, wasMe } from "../state/people";
import { nameOf, queueName, rememberName } from "../state/store";
import { t } from "./messages";
import { filesOf } from "./past";
import { linksOf } from "./record";
import "./linked.css";

interface Other {
  conversation: string;
  channel?: string;
  by: string[];
  n: number;
  at?: number;
}

/** Items that the node gives at once. */
const PAGE = 100;

/** The API document leaves the members of this response untyped. */
const ask = async (chat: Chat, more: { of?: string; after?: number } = {}) =>
  (await ok(desk.GET("/v1/desk/history", { params: { query: { conversation: fullId(chat.conversation), ...more } } }))) as { others?: Other[]; items?: Item[] };

function Conversation({ chat, other, onRefused }: { chat: Chat; other: Other; onRefused(): void }): VNode {
  const [read, setRead] = useState<{ items: Item[]; from: number }>();
  const until = read?.from ?? other.n;
  async function further(): Promise<void> {
    const from = Math.max(0, until - PAGE);
    const { items = [] } = await ask(chat, { of: other.conversation, after: from });
    setRead({ from, items: [...items.filter(({ n }) => n <= until), ...(read?.items ?? [])] });
  }
  const isOrigin = sameId(other.conversation, chat.origin.value);
  async function readNewer(known: NonNullable<typeof read>): Promise<void> {
    const { items = [] } = await ask(chat, { of: other.conversation, after: known.items.at(-1)?.n ?? known.from });
    if (items.length > 0) setRead((now = known) => ({ ...now, items: [...now.items, ...items.filter(({ n }) => n > (now.items.at(-1)?.n ?? 0))] }));
  }
  useEffect(() => void (isOrigin && further().catch(onRefused)), [isOrigin]);
  // A ticket has only the text of its customer's e-mail. The e-mail itself is here.
  const answer = chat.items.value.findLast((item) => item.kind === "customer")?.n;
  useEffect(() => void (isOrigin && read && answer && readNewer(read).catch(onRefused)), [answer, read?.items.length]);
  useEffect(() => void (isOrigin && read && (chat.originItems.value = read.items)), [isOrigin, read]);
  const letter = isOrigin ? read?.items.find((item) => item.kind === "mail" && !item.seat && !item.erased) : undefined;
  const sender = letter && mailOf(letter).data?.from;
  useEffect(() => rememberName(chat.conversation, sender?.name || sender?.address || ""), [sender]);
  return (
    <li class="past" data-past={other.conversation} data-channel={other.channel}>
      <div class="past-head">
        <Link2 size={16} aria-hidden />
        <h3 class="grow">
          <bdi>{isOrigin ? t("ticket-origin") : visibleName(other.channel) || t("other-conversation")}</bdi>{" "}
          <small class="hint">{[other.at && dateTime(other.at), ...other.by.map((by) => t(`known-${by}`))].filter(Boolean).join(" · ")}</small>
        </h3>
        {until > 0 && <Button small onClick={() => further().catch(onRefused)}>{read ? t("earlier") : t("past-read", { count: other.n })}</Button>}
      </div>
      {read && (
        <ol class="transcript-list">
          <StaffItems items={read.items} customer={nameOf(chat)} agentName={agentName} isOwn={wasMe} queueName={queueName}
            fetchFile={filesOf(other.conversation)} filesOnRequest={!isOrigin} renderItem={(item) => (item.kind === "mail" ? <MailItem item={item} /> : undefined)} />
        </ol>
      )}
    </li>
  );
}

/** `li` elements for the top of the transcript. */
export function Linked({ chat }: { chat: Chat }): VNode {
  const isServed = chat.isServed.value;
  const links = linksOf(chat);
  const { data, reload } = useLoad(async () => (isServed ? ((await ask(chat).catch(() => undefined))?.others ?? []) : []), [chat, isServed]);
  // What was read stays open for as long as it is still this customer's.
  useEffect(() => void (links && reload()), [links]);
  return <>{data?.map((other) => <Conversation key={other.conversation} chat={chat} other={other} onRefused={reload} />)}</>;
}
