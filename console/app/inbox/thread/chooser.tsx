// A dialog with a list to choose from by arrows, Enter, number keys or a click, and optionally a search.

import { type LucideIcon, Search } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { isComposing } from "../../lib/text";
import { Dialog } from "../../ui/overlay";
import { afterDraw, closeDialog } from "../state/screen";
import "./chooser.css";

export interface Option {
  label: string;
  run(): unknown;
  /** Its heading. */
  group?: string;
  icon?: LucideIcon;
  /** In place of an icon. */
  lead?: ComponentChildren;
  detail?: ComponentChildren;
  keys?: string;
  /** Attributes of its button. */
  data?: Record<string, string>;
  /** No number key chooses it. */
  isUnnumbered?: boolean;
}

interface ChooserProps {
  name: string;
  title: string;
  options: Option[];
  search?: { hint: string; text: string; onInput(text: string): void };
  /** Why there is nothing left to act on. The dialog stays open, or its keys would go elsewhere. */
  outdated?: string | false;
  /** Shown above the search and the list. Fields in it keep their keys. */
  children?: ComponentChildren;
  footer?: ComponentChildren;
}

export function Chooser({ name, title, options, search, outdated, children, footer }: ChooserProps): VNode {
  const [position, setPosition] = useState(0);
  const sheet = useRef<HTMLDivElement>(null);
  const list = outdated ? [] : options;
  const picked = Math.min(position, list.length - 1);
  const find = (selector: string): HTMLElement | null | undefined => sheet.current?.querySelector<HTMLElement>(selector);
  useLayoutEffect(() => afterDraw(() => (find("#search") ?? find(".picked") ?? sheet.current)?.focus()), []);
  // The focused row is gone, and the keys must stay in the dialog.
  useLayoutEffect(() => void (outdated && !sheet.current?.contains(document.activeElement) && sheet.current?.focus()), [outdated]);
  // Once a search is begun, digits are part of it.
  const isNumbered = (option: Option, at: number): boolean => at < 9 && !search?.text && !option.isUnnumbered;

  function move(by: number, isTyping: boolean): void {
    setPosition((picked + by + list.length) % Math.max(1, list.length));
    afterDraw(() => {
      find(".picked")?.scrollIntoView({ block: "nearest" });
      if (!isTyping) find(".picked")?.focus();
    });
  }

  function meaning({ key, target, repeat }: KeyboardEvent): (() => unknown) | undefined {
    if (!(target instanceof HTMLElement) || target.matches("textarea, select, input:not(#search)")) return undefined;
    const isTyping = target.id === "search";
    if (key === "ArrowDown" || key === "ArrowUp") return () => move(key === "ArrowDown" ? 1 : -1, isTyping);
    // A button that was reached with Tab is pressed itself. A search that has found nothing yet stays open.
    if (key === "Enter" && repeat) return () => {};
    if (key === "Enter") return target.closest("button, a") ? undefined : (list[picked]?.run ?? (() => (isTyping && !outdated) || closeDialog()));
    const option = /^[1-9]$/.test(key) && !repeat ? list[Number(key) - 1] : undefined;
    return option && isNumbered(option, 0) ? option.run : undefined;
  }

  function onKeyDown(event: KeyboardEvent): void {
    const action = isComposing(event) || event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey ? undefined : meaning(event);
    if (!action) return;
    event.preventDefault();
    action();
  }

  // On the window, because a click on the dialog's margin takes the focus out of the list.
  useLayoutEffect(() => {
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  });

  function onSearch(event: Event): void {
    setPosition(0);
    search?.onInput((event.currentTarget as HTMLInputElement).value);
  }

  return (
    <Dialog title={title} onClose={closeDialog}>
      <div class="sheet chooser" ref={sheet} data-open={name} tabindex={-1}>
        <p class="notice warn" role="status" hidden={!outdated}>{outdated}</p>
        {children}
        {search && (
          <div class="chooser-search">
            <Search size={16} aria-hidden />
            <input id="search" type="text" autocomplete="off" maxlength={64} value={search.text} aria-label={search.hint} placeholder={search.hint} onInput={onSearch} />
          </div>
        )}
        <ul class="choices">
          {list.map((option, at) => (
            <li>
              {option.group && option.group !== list[at - 1]?.group && <h3>{option.group}</h3>}
              <button type="button" class={at === picked ? "picked" : undefined} {...option.data} onClick={() => option.run()}>
                {isNumbered(option, at) && <kbd>{at + 1}</kbd>}
                {option.icon ? <option.icon size={16} aria-hidden /> : option.lead}
                <span class="grow ellipsis"><bdi>{option.label}</bdi></span>
                {option.detail}
                {option.keys && <kbd>{option.keys}</kbd>}
              </button>
            </li>
          ))}
        </ul>
        {footer}
      </div>
    </Dialog>
  );
}
