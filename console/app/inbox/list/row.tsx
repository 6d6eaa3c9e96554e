// One row of the list. Only its smallest parts follow the clock.

import { computed } from "@preact/signals";
import { AlarmClock, AtSign, Ellipsis, Lock, Paperclip, Pencil, Reply, TriangleAlert } from "lucide-preact";
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { dateTime, monthDay, weekdayTime } from "../../lib/dates";
import { duration } from "../../lib/format";
import { hrefOf } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { previewText } from "../../transcript/sentences";
import { Avatar } from "../../ui/avatar";
import { channelIcon } from "../../ui/channel";
import { everyFiveSeconds, everyMinute, now } from "../state/clock";
import { agentName, hexSeat } from "../state/people";
import { selected } from "../state/screen";
import { placeFacts, riskOf } from "../state/store";
import { ticked } from "./filters";
import { unreadMentions } from "./mentions";
import { t } from "./messages";
import { isOwed, type Row, showsChat, statusOf } from "./model";
import { channelLabel, channelOf, kindOf, knownNameOf, openRow, queueOf, summaryOf, titleOf } from "./rows";

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

/** Follows a value that the clock changes, and redraws only when the value does. */
const useFollowed = <T,>(read: () => T, row: Row): T => useMemo(() => computed(read), [row]).value;

function shortAge(ms: number): string {
  if (ms < MINUTE) return t("age-now");
  return ms < HOUR ? t("age-minutes", { n: Math.floor(ms / MINUTE) }) : ms < DAY ? t("age-hours", { n: Math.floor(ms / HOUR) }) : t("age-days", { n: Math.floor(ms / DAY) });
}

function Age({ at }: { at: number }): VNode {
  const ms = everyMinute() - at;
  return <time class="age" title={dateTime(at)}>{ms < 7 * DAY ? shortAge(ms) : monthDay(at)}</time>;
}

function stateText(row: Row): string {
  const { chat, entry } = row;
  const status = statusOf(row);
  if (chat?.isServed.value) {
    const since = chat.owedSince.value;
    if (chat.parked.value) return t(chat.parked.value === "quiet" ? "parked-quiet" : "parked-interrupted");
    if (since === null && isOwed(row)) return t("needs-you");
    if (since === null) return summaryOf(row)?.last ? t("answered") : "";
    return now() - since < HOUR ? duration(everyFiveSeconds() - since) : shortAge(everyMinute() - since);
  }
  if (chat?.phase.value === "ended" && chat.hasLeftovers.value) return t("unsent");
  const until = entry?.assignment?.until_ms;
  if (status === "snoozed" && until) return until - now() < 6 * DAY ? weekdayTime(until) : monthDay(until);
  if (status === "waiting" && entry?.waitingSince && everyMinute() - entry.waitingSince >= MINUTE) return t("waiting-for", { time: shortAge(now() - entry.waitingSince) });
  return t.has(`status-${status}`) ? t(`status-${status}`) : "";
}

function State({ row, isLate }: { row: Row; isLate: boolean }): VNode {
  const status = statusOf(row);
  const Icon = isLate ? TriangleAlert : status === "snoozed" && AlarmClock;
  return (
    <span class="state" data-status={status} data-owed={isOwed(row) || undefined}>
      {Icon && <Icon size={12} role="img" aria-label={t(isLate ? "late" : "status-snoozed")} />}
      <span class="when" data-wrap={String(status === "wrap-up")}>{useFollowed(() => stateText(row), row)}</span>
    </span>
  );
}

function MentionPreview({ seat, text, at }: { seat: string; text: string; at: number }): VNode {
  return <span class="last ellipsis grow"><bdi>{agentName(seat, at)}</bdi>: <bdi>{visibleName(text)}</bdi></span>;
}

function Preview({ row }: { row: Row }): VNode {
  const { chat } = row;
  const summary = summaryOf(row);
  const last = summary?.last;
  const hasDraft = useFollowed(() => Boolean(chat?.hasLeftovers.value) && selected.value !== chat, row);
  const Icon = hasDraft ? Pencil : last?.from === "note" ? Lock : last?.isFile ? Paperclip : last?.from === "agent" && Reply;
  const label = hasDraft ? "has-draft" : last?.from === "note" ? "from-note" : last?.isFile ? "from-file" : "from-agent";
  const text = chat?.isTyping.value ? t("typing") : previewText(last?.from, visibleName(last?.text ?? summary?.reference));
  return (
    <>
      {Icon && <Icon size={13} role="img" aria-label={t(label)} />}
      <span class="last ellipsis grow" data-quiet={chat?.isTyping.value || undefined}><bdi>{text}</bdi></span>
    </>
  );
}

export interface RowProps {
  row: Row;
  place: number;
  of: number;
  top: number;
  /** The list is one stop for Tab. */
  isTabStop: boolean;
  onTick(row: Row, isRange: boolean): void;
  onMenu(row: Row, anchor: Element): void;
}

export function ListRow({ row, place, of, top, isTabStop, onTick, onMenu }: RowProps): VNode {
  const { chat, entry } = row;
  const isCurrent = useFollowed(() => showsChat(row, selected.value), row);
  const isTicked = useFollowed(() => ticked.value.has(row.key), row);
  const risk = useFollowed(() => (chat?.isServed.value ? riskOf(chat) : entry?.isOverdue && entry.status === "waiting" ? "breach" : "calm"), row);
  const [title, status, kind, channel] = [titleOf(row), statusOf(row), kindOf(row), channelOf(row)];
  const isUnopened = status === "waiting" || (status === "reserved" && entry?.isMine);
  const unread = entry?.mention ? entry.mention.unread : chat?.unread.value || (isUnopened && summaryOf(row)?.unanswered) || 0;
  const isMentioned = useFollowed(() => !entry?.mention && unreadMentions.value.has(row.conversation), row);
  const at = entry?.mention ? entry.at : (chat?.items.value.at(-1)?.at ?? entry?.at);
  const colleague = !chat && !entry?.isMine && entry?.agent && agentName(hexSeat(entry.agent));
  const facts = [colleague, ...placeFacts(queueOf(row), channel && !channel.startsWith("#") ? channelLabel(channel) : undefined)];
  const Channel = channelIcon(kind ?? "web");
  const tabindex = isTabStop ? 0 : -1;
  function open(event: MouseEvent): void {
    if (event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    if (event.shiftKey) onTick(row, true);
    else openRow(row);
  }
  return (
    <li style={{ top: `${top}px` }} data-key={row.key} data-ticked={isTicked || undefined} aria-posinset={place + 1} aria-setsize={of}>
      <a class="row" href={hrefOf(["inbox", row.conversation])} tabindex={tabindex} draggable={false} aria-current={isCurrent} onClick={open}
        data-claim={chat?.claim.value} data-conversation={chat?.conversation ?? row.conversation} data-risk={risk} data-n={chat?.n.value ?? entry?.n}
        data-ended={chat?.phase.value === "ended" || undefined} data-status={status} data-unread={unread > 0 || isMentioned || undefined}>
        <span class="face">
          <Avatar name={knownNameOf(row)} size={38} />
          {(kind || summaryOf(row)) && <Channel size={11} aria-hidden />}
        </span>
        <span class="line">
          <span class="name ellipsis"><bdi>{title}</bdi></span>
          {chat?.number.value && <kbd title={`Alt ${chat.number.value}`}>{chat.number.value}</kbd>}
          {at !== undefined && <Age at={at} />}
        </span>
        <span class="line">
          {entry?.mention ? <MentionPreview {...entry.mention} at={entry.at} /> : <Preview row={row} />}
          {isMentioned && <AtSign class="mention" size={14} role="img" aria-label={t("mentioned")} />}
          {unread > 0 && <em title={t("unread", { count: unread })}>{unread > 99 ? "99+" : unread}</em>}
        </span>
        <span class="line">
          <span class="facts ellipsis grow">{facts.filter(Boolean).join(" · ")}</span>
          <State row={row} isLate={risk === "breach"} />
        </span>
      </a>
      <label class="tick">
        <input type="checkbox" tabindex={tabindex} checked={isTicked} aria-label={t("tick", { name: title })} onClick={(event) => onTick(row, event.shiftKey)} />
      </label>
      <button type="button" class="row-menu" tabindex={tabindex} aria-haspopup="menu" aria-label={t("actions-for", { name: title })}
        onClick={(event) => onMenu(row, event.currentTarget)}><Ellipsis size={16} aria-hidden /></button>
    </li>
  );
}
