// The list of quick replies above the composer. While it is open, it takes the keys.

import { BookmarkPlus, Search, Trash2, X } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { isComposing, visibleName } from "../../lib/text";
import { IconButton } from "../../ui/button";
import { toast } from "../../ui/feedback";
import type { Chat } from "../state/chat";
import { closeDialog, dialog } from "../state/screen";
import { catalogue, profileOf } from "../state/store";
import { insertText, selectVariable } from "./field";
import { t } from "./messages";
import { allReplies, keepReply, loadReplies, removeReply } from "./replies";
import { fill, findReplies, type Reply, variablesOf } from "./text";
import "./pickers.css";

export const QUICK_REPLIES = "canned";

const keyOf = (reply?: Reply): string | undefined => reply && (reply.id ? `/${reply.id}` : `${reply.isOwn} ${reply.text}`);

export function QuickReplies({ chat }: { chat: Chat }): VNode {
  const [{ search, key }, set] = useState<{ search: string; key?: string }>({ search: "" });
  const [box, input] = [useRef<HTMLDivElement>(null), useRef<HTMLInputElement>(null)];
  const values = variablesOf(profileOf(chat), catalogue.value.agent);
  const list = findReplies(allReplies(), search);
  // The choice follows its reply, so a list that is refreshed puts no other under Enter.
  const picked = Math.max(0, list.findIndex((reply) => keyOf(reply) === key));
  const typed = chat.draft.value.trim();

  function insert(text: string): void {
    closeDialog();
    insertText(text);
    selectVariable();
  }
  const choose = (reply?: Reply): unknown => reply && insert(fill(reply.text, values));
  const move = (by: number): void => set({ search, key: keyOf(list.at((picked + by) % list.length)) });

  function keep(): void {
    keepReply(typed);
    closeDialog();
    toast(t("canned-kept"), "good");
  }

  function remove(reply: Reply): void {
    removeReply(reply.text);
    set({ search });
    input.current?.focus();
  }

  function meaning({ key: pressed, target }: KeyboardEvent): (() => unknown) | undefined {
    if (pressed === "Escape" || (pressed === "Backspace" && !search)) return closeDialog;
    if (pressed === "ArrowDown" || pressed === "ArrowUp") return () => move(pressed === "ArrowDown" ? 1 : -1);
    if (pressed === "Enter" && !(target instanceof HTMLButtonElement)) return () => choose(list[picked]);
    if (pressed === "/" && !search) return () => insert("/");
    const numbered = !search && /^[1-9]$/.test(pressed) && list[Number(pressed) - 1];
    return numbered ? () => choose(numbered) : undefined;
  }

  useLayoutEffect(() => {
    function onKey(event: KeyboardEvent): void {
      if (isComposing(event) || event.altKey || event.ctrlKey || event.metaKey || event.key === "F1") return;
      event.stopPropagation();
      const action = meaning(event);
      if (action) event.preventDefault();
      action?.();
    }
    function leave({ target }: Event): void {
      if (target instanceof Element && target !== document.body && !box.current?.contains(target) && !target.closest("#canned")) dialog.value = null;
    }
    const stop = new AbortController();
    const options = { capture: true, signal: stop.signal };
    addEventListener("keydown", onKey, options);
    addEventListener("pointerdown", leave, options);
    addEventListener("focusin", leave, options);
    return () => stop.abort();
  });
  useLayoutEffect(() => input.current?.focus(), []);
  useEffect(() => void loadReplies(), []);
  useLayoutEffect(() => void box.current?.querySelector(".picked")?.scrollIntoView({ block: "nearest" }), [picked, search]);

  return (
    <div ref={box} class="sheet compose-panel" data-open="canned" role="dialog" aria-label={t("canned")}>
      <div class="compose-search">
        <Search size={16} aria-hidden />
        <input ref={input} id="search" type="text" autocomplete="off" maxlength={64} aria-label={t("canned-search")} placeholder={t("canned-search")}
          value={search} onInput={(event) => set({ search: event.currentTarget.value })} />
        <IconButton small icon={X} label={t("close")} onClick={closeDialog} />
      </div>
      <ul class="choices compose-options">
        {list.map((reply, at) => (
          <li key={keyOf(reply)}>
            <button type="button" class={at === picked ? "compose-option picked" : "compose-option"} data-reply={reply.id} onClick={() => choose(reply)}>
              {!search && at < 9 && <kbd>{at + 1}</kbd>}
              <span class="grow">
                <bdi>{visibleName(reply.title || fill(reply.text, values))}</bdi>
                {reply.title && <small><bdi>{visibleName(fill(reply.text, values))}</bdi></small>}
              </span>
              {reply.id && <code>/{visibleName(reply.id)}</code>}
            </button>
            {reply.isOwn && <IconButton small data-remove icon={Trash2} label={t("canned-remove")} onClick={() => remove(reply)} />}
          </li>
        ))}
        {!search && typed.length > 1 && (
          <li><button type="button" class="compose-option" id="canned-keep" onClick={keep}><BookmarkPlus size={16} aria-hidden /><span>{t("canned-keep")}</span></button></li>
        )}
      </ul>
      <p class="hint" role="status">
        {list[picked] && <bdi class="unseen">{visibleName(list[picked].title || list[picked].text)}</bdi>}
        {t(list.length ? "canned-keys" : "canned-none")}
      </p>
    </div>
  );
}
