// Dialogs, popovers and menus, on the browser's own `dialog` and `popover`.

import { autoUpdate, computePosition, flip, offset, type Placement, shift } from "@floating-ui/dom";
import { type LucideIcon, X } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { common } from "../lib/common";
import { useAction } from "../lib/hooks";
import { Button, type ButtonProps, IconButton } from "./button";
import { Problem } from "./feedback";
import "./overlay.css";

interface DialogProps {
  title: string;
  onClose(): void;
  id?: string;
  wide?: boolean;
  children?: ComponentChildren;
}

/** Modal while it is mounted. The focus starts at an element with `autofocus`, and returns to where it was. */
export function Dialog({ title, onClose, id, wide, children }: DialogProps): VNode {
  const [element, heading] = [useRef<HTMLDialogElement>(null), useId()];
  useLayoutEffect(() => {
    const [dialog, before] = [element.current, document.activeElement];
    dialog?.showModal();
    return () => {
      dialog?.close();
      if (before instanceof HTMLElement) before.focus();
    };
  }, []);
  function cancel(event: Event): void {
    // A file field inside also sends `cancel`.
    if (event.target !== element.current) return;
    event.preventDefault();
    onClose();
  }
  return (
    <dialog ref={element} id={id} class={wide ? "dialog wide" : "dialog"} aria-labelledby={heading} onCancel={cancel}>
      <h2 id={heading}>{title}</h2>
      <div class="stack">{children}</div>
      <IconButton class="dialog-close" icon={X} label={common("close")} onClick={onClose} />
    </dialog>
  );
}

/** Asks before something that cannot be undone, and closes when `onConfirm` has succeeded. */
export function Confirm({ action, onConfirm, children, ...dialog }: DialogProps & { action: string; onConfirm(): Promise<unknown> }): VNode {
  const { busy, error, run } = useAction();
  return (
    <Dialog {...dialog}>
      {children}
      <Problem error={error} />
      <div class="row actions">
        <Button autofocus onClick={dialog.onClose}>{common("cancel")}</Button>
        <Button kind="danger" data-confirm disabled={busy} onClick={() => run(() => onConfirm().then(dialog.onClose))}>{action}</Button>
      </div>
    </Dialog>
  );
}

/** An element, or a point such as that of a right click. */
export type Anchor = Element | { x: number; y: number };

interface PopoverProps {
  anchor: Anchor;
  onClose(): void;
  placement?: Placement;
  children?: ComponentChildren;
}

/** Shown beside its anchor while it is mounted. Esc or a click outside closes it. */
export function Popover({ anchor, onClose, placement = "bottom-start", children }: PopoverProps): VNode {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const [box, before] = [element.current, document.activeElement];
    if (!box) return;
    box.showPopover();
    const reference = anchor instanceof Element ? anchor : { getBoundingClientRect: () => new DOMRect(anchor.x, anchor.y) };
    const stop = autoUpdate(reference, box, async () => {
      const middleware = [offset(6), flip(), shift({ padding: 8, crossAxis: true })];
      const { x, y } = await computePosition(reference, box, { placement, strategy: "fixed", middleware });
      Object.assign(box.style, { left: `${x}px`, top: `${y}px` });
    });
    return () => {
      stop();
      if (box.contains(document.activeElement) && before instanceof HTMLElement) before.focus();
    };
  }, [anchor]);
  return <div ref={element} popover="auto" class="popover" onToggle={(event) => event.newState === "closed" && onClose()}>{children}</div>;
}

export interface MenuItem {
  label: string;
  run(): unknown;
  id?: string;
  icon?: LucideIcon;
  /** A shortcut or a value, shown at the end. */
  hint?: string;
  danger?: boolean;
}

/** Entries that are false are left out. */
export type MenuItems = (MenuItem | false | null | undefined)[];

export function Menu({ items, ...popover }: PopoverProps & { items: MenuItems }): VNode {
  const list = useRef<HTMLDivElement>(null);
  const buttons = (): HTMLElement[] => [...(list.current?.querySelectorAll("button") ?? [])];
  useLayoutEffect(() => buttons()[0]?.focus(), []);
  function move(event: KeyboardEvent): void {
    if (event.key === "Tab") return popover.onClose();
    const all = buttons();
    const at = all.indexOf(event.target as HTMLElement);
    const to = ({ ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: -1 } as Record<string, number>)[event.key];
    if (to === undefined) return;
    event.preventDefault();
    all.at(to % all.length)?.focus();
  }
  function choose(item: MenuItem): void {
    popover.onClose();
    item.run();
  }
  return (
    <Popover {...popover}>
      <div role="menu" ref={list} onKeyDown={move}>
        {items.filter((item) => !!item).map((item) => (
          <button type="button" role="menuitem" key={item.id ?? item.label} id={item.id} class={item.danger ? "danger" : undefined} onClick={() => choose(item)}>
            {item.icon && <item.icon size={16} aria-hidden />}
            <span class="grow">{item.label}</span>
            {item.hint && <span class="hint">{item.hint}</span>}
          </button>
        ))}
      </div>
    </Popover>
  );
}

export function MenuButton({ items, placement, ...button }: ButtonProps & { items: MenuItems; placement?: Placement }): VNode {
  const [anchor, setAnchor] = useState<Element | null>(null);
  return (
    <>
      <Button {...button} aria-haspopup="menu" aria-expanded={!!anchor} onClick={(event) => setAnchor(anchor ? null : event.currentTarget)} />
      {anchor && <Menu anchor={anchor} items={items} placement={placement} onClose={() => setAnchor(null)} />}
    </>
  );
}
