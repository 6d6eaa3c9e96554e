// The panel's folding sections, and lists of facts.

import { ChevronDown } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { browserStore } from "../../lib/storage";
import { visibleName } from "../../lib/text";
import { richText } from "../../transcript/links";

/** The browser remembers which are folded. */
export function Section({ id, title, children }: { id: string; title: string; children: ComponentChildren }): VNode {
  const key = `desk.folded.${id}`;
  const [isOpen, setOpen] = useState(() => browserStore.get(key) === null);
  function toggle(): void {
    browserStore.set(key, isOpen ? "1" : null);
    setOpen(!isOpen);
  }
  return (
    <section class="panel-section" id={id}>
      <h3><button type="button" aria-expanded={isOpen} onClick={toggle}>{title}<ChevronDown size={15} aria-hidden /></button></h3>
      {isOpen && children}
    </section>
  );
}

export type Fact = [label: string, value: unknown];

/** Facts without a value are left out. */
export function Facts({ facts }: { facts: Fact[] }): VNode | null {
  const known = facts.filter(([, value]) => value !== undefined && value !== null && value !== "");
  if (!known.length) return null;
  return (
    <dl class="panel-facts">
      {known.map(([label, value]) => (
        <div><dt><bdi>{visibleName(label)}</bdi></dt><dd><bdi>{richText(typeof value === "string" ? value : JSON.stringify(value))}</bdi></dd></div>
      ))}
    </dl>
  );
}
