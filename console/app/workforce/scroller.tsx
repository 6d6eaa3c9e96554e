// A list that scrolls within the page, and says how many of its rows are still below. Not every browser shows a scroll bar.

import { ChevronDown } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Button } from "../ui/button";
import { shared } from "./messages";

const PAGE_SHARE = 0.7;

/** Its one child is the element that scrolls. `rows` is the selector of that element's rows. */
export function Scroller({ rows, children }: { rows: string; children: ComponentChildren }): VNode {
  const frame = useRef<HTMLDivElement>(null);
  const [below, setBelow] = useState(0);
  const list = (): Element | null | undefined => frame.current?.firstElementChild;
  function measure(): void {
    const end = (list()?.getBoundingClientRect().bottom ?? 0) + 2;
    setBelow([...(list()?.querySelectorAll(rows) ?? [])].filter((row) => row.getBoundingClientRect().bottom > end).length);
  }
  useLayoutEffect(measure, [children]);
  useLayoutEffect(() => {
    addEventListener("resize", measure);
    return () => removeEventListener("resize", measure);
  }, []);
  // A dialog's list has no size until the dialog is shown.
  useLayoutEffect(() => void requestAnimationFrame(measure), []);
  const turn = (): void => list()?.scrollBy(0, (list()?.clientHeight ?? 0) * PAGE_SHARE);
  return (
    <div class="workforce-scroller" ref={frame} onScrollCapture={measure}>
      {children}
      {below > 0 && <Button small icon={ChevronDown} data-below={below} onClick={turn}>{shared("more-below", { count: below })}</Button>}
    </div>
  );
}
