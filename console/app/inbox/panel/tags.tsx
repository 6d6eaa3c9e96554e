// The tags of the contact on screen. A new contact begins without any, as it does in the reports.

import { type Signal, signal } from "@preact/signals";
import { Plus, X } from "lucide-preact";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { ApiError } from "../../api/client";
import { submitted } from "../../lib/hooks";
import { isComposing, visibleName } from "../../lib/text";
import { IconButton } from "../../ui/button";
import { toast } from "../../ui/feedback";
import type { Chat } from "../state/chat";
import { closeDialog } from "../state/screen";
import { whyText } from "../state/text";
import { t } from "./messages";
import { knownTags, putTags, rememberTags, splitTags, TAGS_MAX, withTags } from "./tagging";

/** Tags that are shown until item `n` has come. */
type Saving = Signal<{ tags: string[]; n: number } | null>;

const savings = new WeakMap<Chat, Saving>();

function savingOf(chat: Chat): Saving {
  const saving = savings.get(chat) ?? signal(null);
  savings.set(chat, saving);
  return saving;
}

function tagsOf(chat: Chat): string[] {
  const saving = savingOf(chat).value;
  return saving && saving.n > chat.n.value ? saving.tags : (chat.items.value.findLast((item) => item.kind === "tags" || item.kind === "began")?.tags ?? []);
}

async function setTags(chat: Chat, tags: string[]): Promise<void> {
  const saving = savingOf(chat);
  const mine = (saving.value = { tags, n: Infinity });
  const n = await putTags(chat.conversation, tags).catch((error) => {
    toast(t("failed", { why: whyText(error instanceof ApiError ? error.slug : undefined) }), "bad");
    return 0;
  });
  if (saving.peek() === mine) saving.value = { tags, n };
}

function onKeyDown(event: KeyboardEvent): void {
  if (isComposing(event) || event.altKey || (event.key !== "Enter" && event.key !== "Escape")) return;
  // Enter and Esc here never answer an offer.
  event.stopPropagation();
  if (event.key === "Escape") closeDialog();
}

export function Tags({ chat, isEditable }: { chat: Chat; isEditable: boolean }): VNode {
  const field = useRef<HTMLInputElement>(null);
  const tags = tagsOf(chat);
  function add(): void {
    if (!isEditable || !field.current) return;
    const [before, added] = [tagsOf(chat), splitTags(field.current.value)];
    const all = withTags(before, added);
    if (typeof all === "string") return toast(t(`tags-${all}`, { most: TAGS_MAX }), "warn");
    field.current.value = "";
    if (all.length === before.length) return;
    rememberTags(added);
    setTags(chat, all);
  }
  function remove(tag: string): void {
    setTags(chat, tagsOf(chat).filter((one) => one !== tag));
    field.current?.focus();
  }
  return (
    <section class="panel-section" id="tags">
      <h3>{t("tags")}<kbd>Alt G</kbd></h3>
      <ul class="chips">
        {tags.map((tag) => (
          <li key={tag}>
            <bdi>{visibleName(tag)}</bdi>
            {isEditable && <button type="button" aria-label={t("tag-remove", { tag: visibleName(tag) })} onClick={() => remove(tag)}><X size={13} aria-hidden /></button>}
          </li>
        ))}
      </ul>
      {/* The field stays when the chat ends, so that it keeps the focus. */}
      <form onSubmit={submitted(add)}>
        <input id="tag" ref={field} list="recent-tags" autocomplete="off" readonly={!isEditable} aria-label={t("tag-add")}
          placeholder={t(isEditable ? "tag-add" : "tags-fixed")} onKeyDown={onKeyDown} />
        <IconButton small type="submit" icon={Plus} label={t("add")} disabled={!isEditable} />
      </form>
      <datalist id="recent-tags">{knownTags().filter((tag) => !tags.includes(tag)).map((tag) => <option value={tag} />)}</datalist>
    </section>
  );
}
