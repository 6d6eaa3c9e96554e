// What can be done with one row or several: the menu, and the dialogs that ask for a time, a tag or a recipient.

import { signal } from "@preact/signals";
import { AlarmClock, Ban, CheckCheck, CircleCheck, Forward, Link, MailOpen, Play, RotateCcw, Tag, UserCheck, UserPlus } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useLoad } from "../../lib/hooks";
import { hrefOf } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { copyLink } from "../../ui/copy-link";
import { Problem, toast } from "../../ui/feedback";
import type { MenuItem } from "../../ui/overlay";
import { useSettled } from "../../ui/paged";
import { recentTags, rememberTags, splitTags } from "../panel/tagging";
import { directory } from "../state/people";
import { closeDialog, dialog, openDialog } from "../state/screen";
import { catalogue, PLAIN_WRAP_UP, queueName } from "../state/store";
import { labelOf, t as inboxText } from "../state/text";
import { Chooser, type Option } from "../thread/chooser";
import { snoozePresets } from "../thread/snooze-presets";
import { applyChange, type Change, changes } from "./changes";
import { tick } from "./filters";
import { markMentionsRead, unreadMentions } from "./mentions";
import { t } from "./messages";
import type { Row } from "./model";
import { queueOf, titleOf } from "./rows";

type Question = "snooze" | "end" | "dismiss" | "transfer" | "tag" | "assign";

const DIALOG = "list-change";
/** The rows are fixed when the dialog opens, so nothing that arrives changes what it acts on. */
const asked = signal<{ question: Question; rows: Row[] } | null>(null);

const isUnread = ({ chat, conversation }: Row): boolean => Boolean(chat?.unread.value) || unreadMentions.value.has(conversation);

function markRead(rows: Row[]): void {
  for (const { chat, conversation } of rows) {
    const mentioned = unreadMentions.peek().get(conversation);
    if (mentioned) markMentionsRead(mentioned).catch(() => toast(t("mark-failed"), "warn"));
    if (!chat) continue;
    chat.seen = chat.n.peek();
    chat.unread.value = 0;
  }
  tick(rows.map(({ key }) => key), false);
}

/** The actions that fit at least one of the rows. */
export function actionsFor(rows: Row[]): MenuItem[] {
  const fits = (change: Change): boolean => rows.some(change.fits);
  const now = (name: "pick" | "resume" | "reopen", icon: MenuItem["icon"]) =>
    fits(changes[name]) && { id: `list-${name}`, icon, label: t(name), run: () => applyChange(changes[name], rows) };
  function ask(question: Question, icon: MenuItem["icon"], sample: Change) {
    function run(): void {
      asked.value = { question, rows };
      openDialog(DIALOG);
    }
    return fits(sample) && { id: `list-${question}`, icon, label: t(question), run };
  }
  return [
    now("pick", UserCheck),
    now("resume", Play),
    now("reopen", RotateCcw),
    ask("snooze", AlarmClock, changes.snooze(1)),
    ask("end", CircleCheck, changes.end("")),
    ask("tag", Tag, changes.tag([])),
    ask("assign", UserPlus, changes.assign("")),
    catalogue.value.queues.some((one) => one.transfer !== false) && ask("transfer", Forward, changes.transfer("")),
    rows.some(isUnread) && { id: "list-read", icon: MailOpen, label: t("mark-read"), run: () => markRead(rows) },
    ask("dismiss", Ban, changes.close("spam")),
    rows.length === 1 && "clipboard" in navigator && { id: "list-link", icon: Link, label: t("copy-link"), run: () => copyLink(new URL(hrefOf(["inbox", rows[0].conversation]), location.href).href) },
  ].filter((item) => !!item);
}

/** The dispositions that every row's queue has. */
function sharedDispositions(rows: Row[]) {
  const [first = [], ...rest] = [...new Set(rows.map(queueOf))].map((name) => catalogue.value.queues.find((one) => one.name === name)?.wrap_up ?? PLAIN_WRAP_UP);
  return first.filter(({ code }) => rest.every((codes) => codes.some((one) => one.code === code)));
}

function Ask({ question, rows }: { question: Question; rows: Row[] }): VNode {
  const [text, setText] = useState("");
  const q = useSettled(text.trim(), 150);
  const people = useLoad(() => (question === "assign" ? directory(q ? { q } : {}) : undefined), [q]);
  function option(label: string, change: Change, more: Partial<Option> = {}, first?: () => void): Option[] {
    function run(): void {
      closeDialog();
      first?.();
      applyChange(change, rows);
    }
    return rows.some(change.fits) ? [{ label, run, ...more }] : [];
  }
  const tagOption = (tags: string[]): Option[] => option(visibleName(tags.join(", ")), changes.tag(tags), { icon: Tag, isUnnumbered: true }, () => rememberTags(tags));
  const options: Record<Question, () => Option[]> = {
    snooze: () => snoozePresets().flatMap(({ id, label, detail, forMs }) =>
      option(label, changes.snooze(forMs), { detail: <span class="hint">{detail}</span>, data: { "data-snooze": id } })),
    end: () => sharedDispositions(rows.filter(changes.end("").fits)).flatMap((one) => option(labelOf(one, "wrap"), changes.end(one.code), { data: { "data-code": one.code } })),
    dismiss: () => [
      ...option(t("close-no-reply"), changes.close("no_reply_needed"), { icon: CheckCheck, data: { "data-reason": "no_reply_needed" } }),
      ...option(t("close-spam"), changes.close("spam"), { icon: Ban, data: { "data-reason": "spam" } }),
    ],
    transfer: () => catalogue.value.queues.filter((one) => one.transfer !== false)
      .flatMap(({ name }) => option(queueName(name), changes.transfer(name), { data: { "data-to-queue": name } })),
    tag: () => [splitTags(text), ...recentTags().filter((tag) => tag !== text.trim() && tag.includes(text.trim())).map((tag) => [tag])]
      .filter((tags) => tags.length).flatMap(tagOption),
    assign: () => (q === text.trim() ? (people.data?.agents ?? []) : []).filter(({ ai }) => !ai).slice(0, 50).flatMap(({ seat, name, presence }) =>
      option(visibleName(name), changes.assign(BigInt(`0x${seat}`).toString()), {
        lead: <Avatar name={name} size={24} />, detail: <span class="hint">{inboxText(`presence-${presence}`)}</span>, isUnnumbered: true, data: { "data-to-seat": seat },
      })),
  };
  const list = options[question]();
  const search = question === "tag" || question === "assign" ? { hint: t(`${question}-hint`), text, onInput: setText } : undefined;
  return (
    <Chooser name={`list-${question}`} title={t(`${question}-title`)} options={list} search={search}>
      <p class="hint">{rows.length === 1 ? <bdi>{titleOf(rows[0])}</bdi> : t("conversations", { count: rows.length })}</p>
      {question === "end" && !list.length && <p role="status">{t("end-none")}</p>}
      <Problem error={people.error} />
    </Chooser>
  );
}

export const ChangeDialog = (): VNode | null => (dialog.value === DIALOG && asked.value ? <Ask {...asked.value} /> : null);
