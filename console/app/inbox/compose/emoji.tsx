// The emoji picker.

import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { language } from "../../lib/language";
import { browserStore } from "../../lib/storage";
import { isComposing } from "../../lib/text";
import { Popover } from "../../ui/overlay";
import { ALL_EMOJI, type Emoji, EMOJI, findEmoji } from "./emoji-list";
import { t } from "./messages";
import "./pickers.css";

const RECENT = "desk.emoji";
const COLUMNS = 8;
const STEPS: Record<string, number> = { ArrowRight: 1, ArrowLeft: -1, ArrowDown: COLUMNS, ArrowUp: -COLUMNS };

const recent = (): Emoji[] => (browserStore.get(RECENT) ?? "").split(" ").flatMap((symbol) => ALL_EMOJI.filter(([one]) => one === symbol));

export function EmojiPicker({ anchor, onPick, onClose }: { anchor: Element; onPick(symbol: string): void; onClose(): void }): VNode {
  const [search, setSearch] = useState("");
  const [box, input] = [useRef<HTMLDivElement>(null), useRef<HTMLInputElement>(null)];
  useLayoutEffect(() => input.current?.focus(), []);
  const all: [string, Emoji[]][] = search.trim() ? [["", findEmoji(search)]] : [["recent", recent()], ...Object.entries(EMOJI)];
  const groups = all.filter(([, list]) => list.length);

  function pick(symbol: string): void {
    browserStore.set(RECENT, [...new Set([symbol, ...recent().map(([one]) => one)])].slice(0, COLUMNS).join(" "));
    onPick(symbol);
  }

  function onKey(event: KeyboardEvent): void {
    // Enter and Esc must not reach an offer.
    if (!event.altKey) event.stopPropagation();
    if (isComposing(event) || event.altKey) return;
    const buttons = [...(box.current?.querySelectorAll("button") ?? [])];
    const at = buttons.indexOf(event.target as HTMLButtonElement);
    if (event.key === "Escape") onClose();
    else if (at < 0 && event.key === "Enter") buttons[0]?.click();
    else if (at < 0 && event.key === "ArrowDown") buttons[0]?.focus();
    else if (at >= 0 && event.key in STEPS) (buttons[Math.min(at + STEPS[event.key], buttons.length - 1)] ?? input.current)?.focus();
    else return;
    event.preventDefault();
  }

  return (
    <Popover anchor={anchor} placement="top-start" onClose={onClose}>
      <div class="emoji-picker" role="dialog" aria-label={t("emoji")} ref={box} onKeyDown={onKey}>
        <input ref={input} id="emoji-search" type="text" autocomplete="off" aria-label={t("emoji-search")} placeholder={t("emoji-search")}
          value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        <div class="emoji-groups">
          {groups.map(([name, list], group) => (
            <div key={name}>
              {name && <p class="hint">{t(`emoji-${name}`)}</p>}
              <div class="emoji-grid">
                {list.map(([symbol, en, zh], at) => (
                  <button type="button" key={symbol} tabindex={group || at ? -1 : 0} data-emoji={symbol} title={language.value === "zh" ? zh : en} onClick={() => pick(symbol)}>{symbol}</button>
                ))}
              </div>
            </div>
          ))}
          {!groups.length && <p class="hint" role="status">{t("emoji-none")}</p>}
        </div>
      </div>
    </Popover>
  );
}
