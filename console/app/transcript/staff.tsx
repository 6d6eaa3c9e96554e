// A transcript as agents and supervisors read it.

import { Bot, Mail } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { itemText, visible, visibleName } from "../lib/text";
import { Entries, type Entry, unavailableEntry } from "./entries";
import { AudioButton } from "./file";
import { type FetchFile, isAutomatic, type Item, keyOf, type Outgoing } from "./item";
import { shared } from "./messages";
import { asWritten, deliveries, withMails } from "./order";
import { rowKind } from "./rows";
import { eventText, t } from "./sentences";
import { Transcript } from "./transcript";

export interface StaffItemsProps {
  /** As the server sent them. Pass a new array when they change. */
  items: Item[];
  /** The customer's name. By default that of the newest `profile` item, or "Customer". */
  customer?: string;
  /** Called while rendering, so it may read signals and start a look-up. */
  agentName(seat: string, at: number): string;
  /** Whether the reader wrote it; such messages say "You". */
  isOwn?(seat: string, at: number): boolean;
  queueName?(queue: string): string;
  fetchFile: FetchFile;
  /** Pictures wait for a click, because each read is audited. */
  filesOnRequest?: boolean;
  /** Runs after `asWritten` and `withMails`, for example to add the messages of merged threads. */
  arrange?(items: Item[]): Item[];
  /** A whole `li` in place of the usual one, such as an e-mail's card. `undefined` keeps the usual one; `null` hides the item. */
  renderItem?(item: Item): VNode | null | undefined;
  /** A call's audio, from a `voicemail` item or a first `recording_started`. With it, these get a Play button. */
  fetchAudio?(item: Item): Promise<Blob>;
  /** The "New messages" line stands before the first incoming message after this number. */
  unreadAfter?: number;
  /** The number of a message to mark and scroll to. */
  match?: number;
}

export interface StaffTranscriptProps extends StaffItemsProps {
  id?: string;
  outgoing?: Outgoing[];
  /** Whether the customer is typing. */
  typing?: boolean;
  /** Where it opens: by default at the end, which it then follows. */
  opensAt?: "start" | "end";
  /** `li` elements above and below the items. */
  before?: ComponentChildren;
  after?: ComponentChildren;
  /** Offers "Show earlier messages" once all of `items` are shown. */
  onEarlier?(): void;
}

const MESSAGES = ["customer", "agent", "ai", "whisper", "mail", "from_third_party", "to_third_party", "recording", "voicemail"];
const WARNINGS = ["in_doubt", "not_emailed", "order_warned", "callback_missed", "flagged"];
const FAILURES = ["undelivered", "order_late"];

/** A handover note opens with the reason's code, which the `handed_over` item after it puts into words. */
const withoutReasonCode = (text?: string): string | undefined => text?.replace(/^.+?: [a-z]+(\n|$)/, "");

/** The numbers of the notes that an AI agent wrote as it handed over. Items of the HTTP API do not say who is an AI agent. */
function handoverNotes(items: Item[]): Set<number> {
  const notes = new Set<number>();
  let [seat, note]: [string?, number?] = [];
  for (const item of items) {
    if (item.kind === "assigned") [seat, note] = [item.seat, undefined];
    else if (item.kind === "whisper" && item.seat === seat) note = item.n;
    else if (item.kind === "handed_over" && note) notes.add(note);
  }
  return notes;
}

/** The keys of the customer's messages that the provider wrote down from a voice message. */
function providersTranscripts(items: Item[]): Set<string> {
  const keys = new Set<string>();
  let fact: Item["fact"];
  for (const item of items) {
    if (item.kind === "customer" && fact?.kind === "transcript" && item.text?.startsWith(fact.start)) keys.add(keyOf(item));
    fact = item.fact ?? (item.kind === "customer" ? undefined : fact);
  }
  return keys;
}

/** A speech service's words. They are never shown as something that the customer wrote. */
function VoiceTranscript({ text }: { text?: string }): VNode {
  if (!text) return <small class="transcript-status" data-transcript>{t("voice-untranscribed")}</small>;
  return <p class="transcript-bubble transcript-spoken" data-transcript><small>{t("voice-transcript")}</small> <bdi>{visible(text)}</bdi></p>;
}

function entriesOf(props: StaffItemsProps): Entry[] {
  const { items, agentName, isOwn, queueName = visibleName, fetchAudio, renderItem, arrange, match } = props;
  const customer = props.customer || visibleName(items.findLast((item) => item.kind === "profile")?.profile?.name);
  const [states, handovers] = [deliveries(items), handoverNotes(items)];
  const spoken = new Map(items.flatMap((item) => (item.kind === "voice_transcript" && item.of ? [[keyOf({ ...item, n: item.of }), item] as const] : [])));
  const recognised = providersTranscripts(items);
  const evidence = new Set(items.flatMap((item) => item.messages ?? []));
  const agent = ({ ai, seat, at }: Item): string => (ai ? shared("ai") : seat ? agentName(seat, at) : shared("agent"));

  // A recording grows when its call comes back to the reader, so what was fetched before is dropped.
  const lastReturn = items.findLast(({ kind, seat, at }) => kind === "assigned" && seat && isOwn?.(seat, at))?.n;
  const lastEnd = items.findLast(({ kind, event }) => kind === "ended" || (kind === "call" && event === "ended"))?.n ?? 0;

  function event(item: Item): Entry | undefined {
    const isRefusedFile = item.kind === "undelivered" && item.why === "content" && items.some(({ n, file }) => n === item.of && file);
    const text = isRefusedFile ? t("undelivered-file") : eventText(item, { agent, queue: queueName });
    const hasAudio = !item.erased && (item.kind === "voicemail" || (item.event === "recording_started" && !item.seat));
    const isLostRecording = item.event === "recording_lost";
    const tone = isLostRecording || FAILURES.includes(item.kind) ? "bad" : WARNINGS.includes(item.kind) ? "warn" : undefined;
    const revision = item.kind === "voicemail" ? undefined : lastEnd;
    const extra = hasAudio && fetchAudio && <AudioButton key={lastReturn} revision={revision} load={() => fetchAudio(item)} label={shared("play")} failure={t("no-audio")} />;
    return text ? { type: "event", item, text, tone, extra, hasTime: true } : undefined;
  }

  function message(item: Item): Entry | undefined {
    const { kind, seat, at, n } = item;
    const isAi = kind === "ai" || item.ai;
    const isNote = kind === "whisper";
    const isHandover = isNote && (isAi || handovers.has(n));
    // Items of the HTTP API name no conversation, and show only by its label that an AI agent wrote a message.
    const isMarkdown = kind === "agent" && (isAi || (!item.conversation && itemText({ ...item, ai: true }) !== itemText(item)));
    const text = isHandover ? withoutReasonCode(item.text) : itemText({ ...item, ai: item.ai || isMarkdown });
    if (isHandover && text === "") return undefined;
    const isOutgoing = !!seat || ["agent", "ai", "whisper"].includes(kind);
    const isThirdParty = item.isThirdParty || kind.endsWith("third_party");
    const isStranger = isThirdParty && !isOutgoing;
    const name = isAi ? shared(isAutomatic(item, items) ? "automatic-message" : "ai") : isOutgoing ? agent(item) : isStranger || kind === "recording" ? "" : customer;
    const author = isStranger ? t("from-third-party") : kind === "recording" ? t("label-recording") : !isAi && seat && isOwn?.(seat, at) ? shared("you") : name || t("customer");
    const label = isHandover ? "handover" : isThirdParty && isOutgoing ? "to-third-party" : kind === "recording" ? "" : kind;
    // An e-mail stands for the item with its text, too.
    const numbers = item.isMerged ? [] : kind === "mail" && item.text ? [n, n + 1] : [n];
    const transcript = item.file && !item.erased ? spoken.get(keyOf(item)) : undefined;
    if (transcript && !item.isMerged) numbers.push(transcript.n);
    const delivery = item.isMerged ? undefined : states.get(n);
    return {
      type: "message",
      item: kind === "mail" && item.file ? { ...item, file: { ...item.file, name: t("original-mail") } } : item,
      text,
      isMarkdown,
      extra: recognised.has(keyOf(item)) ? <small class="transcript-status" data-transcript>{t("voice-transcript")}</small> : transcript && <VoiceTranscript text={transcript.text} />,
      author,
      isOutgoing,
      isNote,
      class: isOutgoing ? "mine" : "theirs",
      avatar: { name, icon: isAi || isMarkdown ? Bot : isStranger ? Mail : undefined },
      label: t.has(`label-${label}`) ? t(`label-${label}`) : undefined,
      flag: numbers.some((one) => evidence.has(one)) ? t("flagged") : undefined,
      isMatch: match !== undefined && numbers.includes(match),
      status: delivery === "sent" ? shared("sent") : delivery && t(delivery === "in_doubt" ? "unconfirmed" : "not-delivered"),
      hasFailed: !!delivery && delivery !== "sent",
    };
  }

  function entry(item: Item): Entry | undefined {
    const node = renderItem?.(item);
    if (node !== undefined) return node ? { type: "custom", item, node, isIncoming: item.kind === "mail" && !item.seat } : undefined;
    // Where whole calls can be played, the parts of a recording are not listed.
    if (fetchAudio && item.kind === "recording") return undefined;
    const made = MESSAGES.includes(item.kind) && !(fetchAudio && item.kind === "voicemail") ? message(item) : event(item);
    return made && { ...made, rowKind: rowKind(item.kind) };
  }

  const ordered = withMails(asWritten(items));
  return (arrange?.(ordered) ?? ordered).flatMap((item, at, all) => (item.unavailable ? unavailableEntry(item, all[at - 1]) : (entry(item) ?? [])));
}

/** Only the `li` elements, for an `<ol class="transcript-list">`. */
export function StaffItems(props: StaffItemsProps): VNode {
  return <Entries entries={entriesOf(props)} fetchFile={props.fetchFile} filesOnRequest={props.filesOnRequest} unreadAfter={props.unreadAfter} />;
}

/** The scrolling list. Give it a `key` for each conversation. */
export function StaffTranscript(props: StaffTranscriptProps): VNode {
  const typing = props.typing ? `${props.customer || t("customer")} ${shared("typing")}` : undefined;
  return <Transcript {...props} entries={entriesOf(props)} label={t("transcript")} typing={typing} ownClass="mine" />;
}
