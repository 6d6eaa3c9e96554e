// A conversation as a supervisor reads it: the customer, messages, events, files, recordings and review findings.

import { request } from "./console-api.js";
import { clock, dateTime, download, word } from "./console-format.js";
import { agentName, queueName, useAuthors } from "./console-names.js";
import { Problem, useAction } from "./console-ui.js";
import { html, useEffect, useLayoutEffect, useRef, useState } from "./htm-preact.js";
import { richText } from "./rich-text.js";
import { bytesText, visibleName } from "./text.js";
import { known, t } from "./words.js";

/**
 * @typedef {{file: string, name: string, media_type: string, bytes: number}} File
 * @typedef {{name: string, email: string, attributes: Record<string, string>}} Profile
 * @typedef {{n: number, at_ms: number, item: string, text?: string, seat?: string, file?: File, erased?: boolean,
 *   expired?: boolean, queue?: string, exit?: string, role?: string, why?: string, event?: string, question?: string,
 *   value?: number, rule?: string, severity?: string, messages?: number[], profile?: Profile, tags?: string[]}} Item
 * @typedef {import("./console-names.js").View} View
 */

const MESSAGES = ["from_customer", "from_seat", "whispered", "explained", "mail", "recording", "voicemail", "from_third_party", "to_third_party"];
/** Types that cannot carry a script. Any other file is only saved. */
const IMAGE = /^image\/(png|jpeg|gif|webp)$/;
const AUDIO = /^audio\/[\w-]+$/;

/** @param {Item[]} items */
const profileOf = (items) => items.findLast((item) => item.item === "profile")?.profile;

/** @param {{items: Item[]}} props The customer's name and attributes, and the conversation's tags. */
export function Customer({ items }) {
  const profile = profileOf(items);
  const tags = items.findLast((item) => item.item === "tags")?.tags ?? [];
  const facts = [[t("customer"), profile?.name], [t("email"), profile?.email], ...Object.entries(profile?.attributes ?? {})];
  return html`<dl class="facts" id="customer">
    ${facts.map(([name, value]) => value && html`<div><dt>${visibleName(name)}</dt>
      <dd><bdi>${visibleName(value)}</bdi></dd></div>`)}
    ${tags.length > 0 && html`<div><dt>${t("tags")}</dt>
      <dd>${tags.map((tag) => html`<bdi class="chip">${visibleName(tag)}</bdi>`)}</dd></div>`}
  </dl>`;
}

/** @param {{conversation: string, file: File}} props Fetched only on request, because each read is audited. */
function Attachment({ conversation, file }) {
  const [address, setAddress] = useState("");
  const action = useAction();
  useEffect(() => () => URL.revokeObjectURL(address), [address]);
  const [isImage, isAudio, name] = [IMAGE.test(file.media_type), AUDIO.test(file.media_type), visibleName(file.name)];
  const bytes = async () => (await request("GET", `~/conversations/${conversation}/files/${file.file}`)).blob();
  const open = () => action.run(async () => setAddress(URL.createObjectURL(new Blob([await bytes()], { type: file.media_type }))));
  const save = () => action.run(async () => download(await bytes(), name));
  return html`<div class="file"><bdi>${name}</bdi> <span class="hint">${bytesText(file.bytes)}</span>
    ${(isImage || isAudio) && !address && html`<button data-open disabled=${action.busy} onClick=${open}>
      ${isImage ? t("show") : t("play")}</button>`}
    <button data-save disabled=${action.busy} onClick=${save}>${t("download")}</button>
    ${address && (isImage ? html`<img src=${address} alt=${name} />` : html`<audio controls autoplay src=${address}></audio>`)}
    <${Problem} error=${action.error} /></div>`;
}

/** @param {Item} item */
const finding = ({ rule, severity }) => t("finding", { rule: visibleName(rule), severity: word(`severity-${severity}`, severity) });

/** @param {Item} item @param {string} name @param {View} [view] @returns {string|undefined} Nothing for bookkeeping. */
function eventText(item, name, view) {
  switch (item.item) {
    case "queued": return t("event-queued", { queue: queueName(view, item.queue) });
    case "ended": return t("event-ended", { outcome: word(`outcome-${item.exit}`, item.exit) });
    case "joined": return t("event-joined", { name, role: word(`guest-${item.role}`, item.role) });
    case "handed_over": return t("event-handed_over", { why: word(`handed-${item.why}`, item.why) });
    case "signed_in": return t("event-signed_in", { id: visibleName(item.text ?? "") });
    case "flagged": return finding(item);
    case "call": return word(`call-${item.event}`, item.event);
    case "answered": {
      const answer = item.question === "solved" ? t(item.value ? "yes" : "no") : String(item.value);
      return t("event-answered", { question: word(`survey-${item.question}`, item.question), answer });
    }
    default: return known(`event-${item.item}`) ? t(`event-${item.item}`, { name }) : undefined;
  }
}

/**
 * @param {{view?: View, conversation: string, items: Item[], follows?: boolean, match?: number}} props
 *   `follows` keeps the newest item in sight; `match` is the message that a search found.
 */
export function Transcript({ view, conversation, items, follows, match }) {
  const author = useAuthors(items);
  const box = useRef(/** @type {HTMLElement|null} */ (null));
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    const found = /** @type {HTMLElement|null|undefined} */ (box.current?.querySelector(".match"));
    if (found) box.current?.scrollTo(0, found.offsetTop - 80);
    else if (follows && isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [items.length, match]);
  /** @param {{currentTarget: HTMLElement}} event */
  const scrolled = ({ currentTarget: one }) => (isAtEnd.current = one.scrollHeight - one.scrollTop - one.clientHeight < 40);
  const customer = visibleName(profileOf(items)?.name) || t("customer");
  const evidence = new Set(items.flatMap((item) => item.messages ?? []));
  /** @param {Item} item */
  const row = (item) => {
    const name = item.seat ? agentName(author(item.seat, item.at_ms), item.seat) : customer;
    const time = html`<time title=${dateTime(item.at_ms)}>${(item.item === "began" ? dateTime : clock)(item.at_ms)}</time>`;
    const marks = { key: item.n, "data-n": item.n, "data-item": item.item };
    if (!MESSAGES.includes(item.item)) {
      const text = eventText(item, name, view);
      return text && html`<li class="event" ...${marks}>${text} ${time}</li>`;
    }
    const classes = ["message", (item.seat || item.item === "explained") && "ours", item.n === match && "match"];
    const kind = known(`message-${item.item}`) && t(`message-${item.item}`);
    return html`<li class=${classes.filter(Boolean).join(" ")} ...${marks}>
      <div class="by">${!["explained", "recording", "from_third_party"].includes(item.item) && html`<bdi>${name}</bdi>`}${kind && html`<b>${kind}</b>`}
        ${time}${evidence.has(item.n) && html`<b class="late">${t("flagged")}</b>`}</div>
      ${item.erased && html`<p class="hint">${item.expired ? t("expired") : t("erased")}</p>`}
      ${item.text && html`<p dir="auto">${richText(item.text)}</p>`}
      ${item.file && html`<${Attachment} conversation=${conversation} file=${item.file} />`}</li>`;
  };
  return html`<div id="transcript" role="log" tabindex="0" aria-label=${t("transcript")} ref=${box} onScroll=${scrolled}>
    <ol>${items.map(row)}</ol></div>`;
}

/** @param {{items: Item[]}} props What the live review found, with the messages that are its evidence. */
export function Findings({ items }) {
  const findings = items.filter((item) => item.item === "flagged");
  if (findings.length === 0) return null;
  /** @param {number} n */
  const quote = (n) => {
    const text = items.find((item) => item.n === n)?.text;
    return text && html`<blockquote dir="auto">${richText(text)}</blockquote>`;
  };
  return html`<h3>${t("findings")}</h3>
    <ul id="findings">${findings.map((item) => html`<li>${finding(item)}${item.messages?.map(quote)}</li>`)}</ul>`;
}
