// The script tag that puts the chat on a site. The brand is saved with the inbox. What may differ between pages is in the tag,
// and only this browser remembers it.

import { signal } from "@preact/signals";
import { installationKey } from "../../../api/saved";
import { tenant } from "../../../api/session";
import { browserStore } from "../../../lib/storage";
import { plain } from "../../form/parse";
import { tableOf } from "../json";

export interface Look {
  lang?: string;
  queue?: string;
  name?: boolean;
  email?: boolean;
  silent?: boolean;
  discreet?: boolean;
}

export const FIRST_COLOR = "#00677f";

const keyOf = (inbox: string): string => installationKey(`widget-look.${tenant.peek()}.${inbox}`);
const changes = signal(0);

export function lookOf(inbox: string): Look {
  void changes.value;
  try {
    return tableOf(JSON.parse(browserStore.get(keyOf(inbox)) ?? "{}"));
  } catch {
    return {};
  }
}

export function keepLook(inbox: string, look: Look): void {
  browserStore.set(keyOf(inbox), JSON.stringify(look));
  changes.value += 1;
}

const escaped = (value: string): string => value.replace(/[&"<>]/g, (letter) => `&#${letter.charCodeAt(0)};`);

export function snippetOf(base: string, inbox: string, { lang, queue, name, email, silent, discreet }: Look): string {
  const preChat = [name && "name", email && "email"].filter(Boolean).join(",");
  const data = Object.entries({ inbox, lang, queue, "pre-chat": preChat, sound: silent && "off", preview: discreet && "off" });
  const attributes = data.map(([key, value]) => (value ? ` data-${key}="${escaped(String(value))}"` : ""));
  return `<script src="${escaped(base)}widget.js"${attributes.join("")} async></script>`;
}

/** Black or white, whichever has more contrast on `#rrggbb`. */
export function inkOn(color: string): string {
  const [red, green, blue] = [1, 3, 5].map((at) => Number.parseInt(color.slice(at, at + 2), 16) / 255).map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4));
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue > 0.179 ? "black" : "white";
}

/** The origin of an address as people paste it: `Shop.example/cart` is `https://shop.example`. */
export function originOf(typed: string): string {
  const text = plain(typed);
  const address = text.includes("://") ? text : `${/^(localhost|127\.)/.test(text) ? "http" : "https"}://${text}`;
  return text !== "*" && /^https?:/i.test(address) && URL.canParse(address) ? new URL(address).origin : text;
}
