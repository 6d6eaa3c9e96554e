// An e-mail's sanitised HTML as elements. Only the names listed here are made, whatever the text holds.

import { type ComponentChild, h } from "preact";
import { visible } from "../../lib/text";

const ELEMENTS = new Set("b blockquote br caption code dd del div dl dt em hr i ins li ol p pre s small span strong sub sup table tbody td tfoot th thead tr u ul".split(" "));
const VOID = ["br", "hr", "img"];
/** The node's own limit, and the marks that it puts around a text. */
const DEPTH_MAX = 104;
const COLOURS = ["red", "orange", "yellow", "green", "blue", "purple"];
const NUMBERINGS = ["1", "a", "A", "i", "I"] as const;
const TOKEN = /<(\/?)([a-z0-9]+)([^<>]*)>|[^<]+/g;
const ENTITIES: Record<string, string> = { amp: "&", lt: "<", gt: ">", quot: '"', "#13": "", "#65279": "" };

interface Open {
  name: string;
  attributes: string;
  children: ComponentChild[];
}

const decoded = (text: string): string => text.replace(/&(amp|lt|gt|quot|#13|#65279);/g, (_, name: string) => ENTITIES[name]);

function element({ name, attributes, children }: Open, picture: (part: number) => ComponentChild): ComponentChild {
  const value = (key: string): string => decoded(new RegExp(` ${key}="([^"]*)"`).exec(attributes)?.[1] ?? "");
  const number = (key: string): number | undefined => Number(value(key)) || undefined;
  if (name === "img") return number("data-part") ? picture(Number(value("data-part"))) : visible(value("alt"));
  if (name === "a" && /^(https?:\/\/|mailto:|tel:)/i.test(value("href"))) {
    return <a href={value("href")} title={visible(value("href"))} target="_blank" rel="noopener noreferrer">{children}</a>;
  }
  // An e-mail's headings are not the page's.
  if (/^h[1-6]$/.test(name)) return <p><strong>{children}</strong></p>;
  const colour = COLOURS.find((one) => one === value(name === "mark" ? "data-color" : "color"));
  if (name === "font" || name === "mark") return h(name === "mark" ? "mark" : "span", { "data-colour": colour }, ...children);
  const dir = (["ltr", "rtl", "auto"] as const).find((one) => one === value("dir"));
  const position = (key: string): number | undefined => /^-?\d+$/.test(value(key)) ? Number(value(key)) : undefined;
  if (name === "ol") {
    const numbering = NUMBERINGS.find((one) => one === value("type"));
    return <ol dir={dir} type={numbering} start={position("start")} reversed={attributes.includes(" reversed")}>{children}</ol>;
  }
  if (name === "li") return <li dir={dir} value={position("value")}>{children}</li>;
  return h(ELEMENTS.has(name) ? name : "span", { dir, colspan: number("colspan"), rowspan: number("rowspan") }, ...children.length ? [children] : []);
}

/** `picture` draws one of the e-mail's own parts. */
export function formatted(html: string, picture: (part: number) => ComponentChild): ComponentChild[] {
  const open: Open[] = [{ name: "", attributes: "", children: [] }];
  const add = (child: ComponentChild): unknown => open.at(-1)?.children.push(child);
  function close(): void {
    const last = open.pop();
    if (last) add(element(last, picture));
  }
  for (const [text, slash, name, attributes] of html.matchAll(TOKEN)) {
    if (!name) add(visible(decoded(text)));
    else if (slash && open.at(-1)?.name === name) close();
    else if (!slash && VOID.includes(name)) add(element({ name, attributes, children: [] }, picture));
    else if (!slash && open.length <= DEPTH_MAX) open.push({ name, attributes, children: [] });
  }
  while (open.length > 1) close();
  return open[0].children;
}
