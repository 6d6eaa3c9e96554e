// A stranger's text with its web addresses as links.
//
// A link's text is the address as written, so it cannot claim to lead elsewhere. An address stays plain text if it has a user name
// before its host, or a host that is not ASCII and so may imitate another.

import type { ComponentChild, ComponentChildren, VNode } from "preact";
import { visible } from "../lib/text";

/** Ends at a space, a quote, a marked invisible character, or CJK punctuation. */
const ADDRESS = /(?<![a-z0-9])https?:\/\/(?:(?!\[U\+)[^\s<>\x22\x60\u2018-\u201F\u2026\u2400-\u243F\u3000-\u303F\uFF00-\uFF65])+/giu;
const PLAIN_HOST = /^https?:\/\/[\w.:[\]-]+(?:[/?#]|$)/i;
const ADDRESS_LENGTH_MAX = 2048;
const OPENERS: Record<string, string> = { ")": "(", "]": "[", "}": "{" };

/** The address without the punctuation of the sentence around it. */
function trimmed(found: string): string {
  // Chinese follows an address without a space.
  let address = found.replace(/^([\x21-\x7E]*[a-z0-9])[\u3400-\u9FFF].*/i, "$1");
  for (;;) {
    const last = address.slice(-1);
    const isUnopened = last in OPENERS && address.split(last).length > address.split(OPENERS[last]).length;
    if (!isUnopened && !/[.,;:!?'*]/.test(last)) return address;
    address = address.slice(0, -1);
  }
}

export function destination(address: string): string | undefined {
  try {
    return PLAIN_HOST.test(address) ? new URL(address).href : undefined;
  } catch {
    return undefined;
  }
}

export const Link = (props: { href: string; title?: string; children: ComponentChildren }): VNode => <a {...props} target="_blank" rel="noopener noreferrer" dir="ltr" />;

/** The text as `visible` shows it, with links. */
export function richText(text?: string | null): ComponentChild[] {
  const shown = visible(text);
  const children: ComponentChild[] = [];
  let done = 0;
  for (const found of shown.matchAll(ADDRESS)) {
    const address = found[0].length > ADDRESS_LENGTH_MAX ? "" : trimmed(found[0]);
    const href = destination(address);
    if (!href) continue;
    children.push(shown.slice(done, found.index), <Link href={href}>{address}</Link>);
    done = found.index + address.length;
  }
  return [...children, shown.slice(done)];
}
