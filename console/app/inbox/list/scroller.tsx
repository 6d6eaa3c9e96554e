// The scrolling list. It draws only the rows in sight, and handles their keys and menus.

import { useSignalEffect } from "@preact/signals";
import { MessageSquare } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useCallback, useLayoutEffect, useRef, useState } from "preact/hooks";
import { isComposing } from "../../lib/text";
import { type Anchor, Menu } from "../../ui/overlay";
import { afterDraw, selected } from "../state/screen";
import { filters, tick, ticked } from "./filters";
import { actionsFor } from "./menu";
import { t } from "./messages";
import { type Row, showsChat, windowOf } from "./model";
import { ListRow } from "./row";
import { heldOrder, openRow, shownRows, tickedRows } from "./rows";

/** As in list.css. */
const ROW_PX = 78;

const linkOf = (key: string): HTMLElement | null => document.querySelector(`.inbox-list [data-key="${key}"] > a`);
const rowAt = (target: EventTarget | null): Row | undefined => {
  const key = target instanceof Element ? target.closest<HTMLElement>("[data-key]")?.dataset.key : undefined;
  return shownRows.peek().find((row) => row.key === key);
};

/** Its children stand below the rows. */
export function Scroller({ children }: { children: ComponentChildren }): VNode {
  const rows = shownRows.value;
  const box = useRef<HTMLDivElement>(null);
  const lastTicked = useRef<string>(null);
  const [top, setTop] = useState(0);
  const [focused, setFocused] = useState<string>();
  const [menu, setMenu] = useState<{ rows: Row[]; anchor: Anchor }>();
  const [first, end] = windowOf(rows.length, top, innerHeight, ROW_PX);
  const focusedAt = rows.findIndex(({ key }) => key === focused);
  const tabStop = focusedAt >= 0 ? focusedAt : Math.min(Math.ceil(top / ROW_PX), rows.length - 1);
  const inSight = Array.from({ length: end - first }, (_, at) => first + at);
  // The row with the focus stays, wherever the list is scrolled to.
  const places = [...new Set([...inSight, ...(focusedAt >= 0 ? [focusedAt] : [])])].sort((a, b) => a - b);

  function reveal(place: number): void {
    const element = box.current;
    if (!element?.clientHeight || place < 0) return;
    element.scrollTop = Math.min(place * ROW_PX, Math.max(element.scrollTop, (place + 1) * ROW_PX - element.clientHeight));
  }
  useSignalEffect(() => {
    const chat = selected.value;
    afterDraw(() => reveal(shownRows.peek().findIndex((row) => showsChat(row, chat))));
  });
  useLayoutEffect(() => box.current?.scrollTo(0, 0), Object.values(filters).map((one) => one.value));

  // These two keep their identity, so that scrolling redraws only the rows that come into sight.
  const onTick = useCallback((row: Row, isRange: boolean): void => {
    const keys = shownRows.peek().map(({ key }) => key);
    const [to, from] = [keys.indexOf(row.key), isRange ? keys.indexOf(lastTicked.current ?? "") : -1];
    tick(from < 0 ? [row.key] : keys.slice(Math.min(from, to), Math.max(from, to) + 1), !ticked.peek().has(row.key));
    lastTicked.current = row.key;
  }, []);
  const onMenu = useCallback((row: Row, anchor: Anchor): void => setMenu({ anchor, rows: ticked.peek().has(row.key) ? tickedRows.peek() : [row] }), []);

  function onContextMenu(event: MouseEvent): void {
    const row = rowAt(event.target);
    if (!row) return;
    event.preventDefault();
    const open = (): void => onMenu(row, event.clientX || event.clientY ? { x: event.clientX, y: event.clientY } : (event.target as Element));
    // A menu that opened while the button is down would be closed by its release.
    if (event.buttons) addEventListener("pointerup", () => setTimeout(open), { once: true });
    else open();
  }

  function meaning(event: KeyboardEvent, row: Row): (() => unknown) | undefined {
    const at = rows.indexOf(row);
    const page = Math.floor((box.current?.clientHeight ?? 0) / ROW_PX);
    if (event.ctrlKey || event.metaKey) return event.code === "KeyA" ? () => tick(rows.map(({ key }) => key), true) : undefined;
    if (event.key === " " && event.target instanceof HTMLAnchorElement) return () => onTick(row, event.shiftKey);
    if (event.key === "Escape" && ticked.peek().size) return () => (ticked.value = new Set());
    const to = ({ ArrowDown: at + 1, ArrowUp: at - 1, PageDown: at + page, PageUp: at - page, Home: 0, End: rows.length } as Record<string, number>)[event.key];
    if (to === undefined) return undefined;
    const place = Math.max(0, Math.min(rows.length - 1, to));
    return () => {
      if (event.shiftKey) tick(rows.slice(Math.min(at, place), Math.max(at, place) + 1).map(({ key }) => key), true);
      setFocused(rows[place].key);
      afterDraw(() => linkOf(rows[place].key)?.focus());
    };
  }

  function onKeyDown(event: KeyboardEvent): void {
    const row = rowAt(event.target);
    const action = row && !event.altKey && !isComposing(event) ? meaning(event, row) : undefined;
    if (!action) return;
    event.preventDefault();
    action();
  }

  return (
    <div class="list-scroller" ref={box} onScroll={(event) => setTop(Math.floor(event.currentTarget.scrollTop / ROW_PX) * ROW_PX)}>
      <ul style={{ height: `${rows.length * ROW_PX}px` }} data-ticking={ticked.value.size > 0 || undefined} onKeyDown={onKeyDown} onContextMenu={onContextMenu}
        onFocusIn={(event) => setFocused(rowAt(event.target)?.key)}
        onPointerMove={(event) => event.pointerType === "mouse" && (heldOrder.value ??= rows.map(({ key }) => key))} onPointerLeave={() => (heldOrder.value = null)}>
        {places.map((place) => (
          <ListRow key={rows[place].key} row={rows[place]} place={place} of={rows.length} top={place * ROW_PX} isTabStop={place === tabStop} onTick={onTick} onMenu={onMenu} />
        ))}
      </ul>
      {children}
      {menu && (
        <Menu anchor={menu.anchor} onClose={() => setMenu(undefined)}
          items={[menu.rows.length === 1 && { id: "list-open", icon: MessageSquare, label: t("open"), run: () => openRow(menu.rows[0]) }, ...actionsFor(menu.rows)]} />
      )}
    </div>
  );
}
