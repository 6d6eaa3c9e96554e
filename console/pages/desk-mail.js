// E-mails in a transcript: headers, sender checks, text with quotes folded, attachments, and what became of a reply.
//
// Mail is only ever shown as text. Images are drawn from the message's own bytes, so nothing in it runs or makes a request.

/// <reference path="../types.d.ts" />
import { html } from "./htm-preact.js";
import { seat, toast, update } from "./desk.js";
import { richText } from "./rich-text.js";
import { bytesText, visibleName } from "./text.js";
import { clockText, dayText, t } from "./words.js";

/**
 * @typedef {{ name: string, address: string }} Person
 * @typedef {{ kind: string, n: number, at: number, conversation: string, seat?: string, erased?: boolean, of?: number, why?: string, isMerged?: boolean }} Item
 * @typedef {{ conversation: string, claim?: string, items: Item[] }} Chat
 * @typedef {{ conversation: string, n: number, at: number, seat: string | null, mail: number | null, kind: string, text: string | null }} Listed
 * @typedef {{ mail?: Mail, thread?: { mailbox: string, messages: Listed[] }, failed?: boolean }} Entry
 * @typedef {object} Mail
 * @property {string} mailbox
 * @property {string} subject
 * @property {Person | null} from
 * @property {Person | null} reply_to
 * @property {Person[]} to
 * @property {Person[]} cc
 * @property {string[]} bcc
 * @property {string | null} automatic
 * @property {Record<string, string> | null} checks
 * @property {boolean} is_unreadable
 * @property {boolean} is_cut
 * @property {{ kind: string, text: string }[]} parts
 * @property {{ name: string, bytes: number, is_image: boolean }[]} attachments
 * @property {{ to: string[], cc: string[], subject: string, quote: string | null } | null} reply
 * @property {boolean} is_third_party
 * @property {{ address: string, delivery: string }[]} recipients
 * @property {string | null} delivery
 */

const KEPT_MAX = 500;
const RETRY_MS = 5_000;
/** Larger or further images are only offered for download. */
const IMAGE_BYTES_MAX = 4 << 20;
const IMAGES_MAX = 10;

/** @type {Map<string, Entry>} */
const loaded = new Map();

/** @returns {{ seat?: string, token?: string, save?: () => void }} The agent's session; empty after signing out. */
export const session = () => seat ?? {};

export const forgetMails = () => loaded.clear();

/** @param {string} path Below the desk's routes. @param {RequestInit} [options] @returns {Promise<Response>} Rejects with the problem. */
export async function request(path, options = {}) {
  const headers = { authorization: `Bearer ${session().token}`, "content-type": "application/json" };
  const response = await fetch(new URL(`../v1/desk/${path}`, location.href), { ...options, headers });
  if (!response.ok) throw await response.json();
  return response;
}

/** @param {string} path @param {unknown} version It is fetched again when this changes. @param {"mail" | "thread"} field @returns {Entry} */
function fetched(path, version, field) {
  const key = `${path} ${version}`;
  const entry = loaded.get(key) ?? {};
  if (loaded.has(key)) return entry;
  if (loaded.size >= KEPT_MAX) loaded.delete([...loaded.keys()][0]);
  loaded.set(key, entry);
  const failed = () => {
    entry.failed = true;
    setTimeout(() => loaded.delete(key), RETRY_MS);
  };
  request(path).then(async (response) => (entry[field] = await response.json())).catch(failed).finally(update);
  return entry;
}

/** @param {Item} item @returns {Entry} Its message, which is fetched when it is first asked for, and again when its delivery changes. */
export const mailOf = (item) => fetched(`mail/${item.conversation}/${item.n}`, item.seat && item.why, "mail");

/** @param {Chat} chat @returns {Entry | undefined} The whole thread, if others were merged into it. */
export function threadOf(chat) {
  const merge = chat.items.findLast((item) => item.kind === "merged");
  return merge && fetched(`threads/${chat.conversation}`, `${chat.claim} ${merge.n}`, "thread");
}

/**
 * Puts the messages of merged threads among a chat's items, by their time.
 * @param {Chat} chat
 * @param {Item[]} items
 * @returns {(Item & { text?: string, isThirdParty?: boolean })[]}
 */
export function withMerged(chat, items) {
  const others = threadOf(chat)?.thread?.messages.filter((one) => one.conversation !== chat.conversation);
  if (!others) return items;
  /** @param {Listed} one */
  const item = ({ conversation, n, at, seat, mail, kind, text }) => ({
    conversation, at, n: mail ?? n, kind: mail ? "mail" : seat ? "agent" : "customer", seat: seat ?? undefined, text: text ?? "",
    erased: text === null, isMerged: true, isThirdParty: kind.endsWith("third_party"),
  });
  return [...items, ...others.map(item)].sort((a, b) => a.at - b.at);
}

/**
 * Joins each e-mail with the items about it: its text, which follows it, and its delivery.
 * @template {Item & { text?: string }} T
 * @param {T[]} items
 * @returns {T[]}
 */
export function withMails(items) {
  /** @param {number} at */
  const hasText = (at) => items[at]?.kind === "mail" && (items[at].seat ? ["agent", "to_third_party"] : ["customer", "from_third_party"]).includes(items[at + 1]?.kind);
  /** @param {T} mail @param {string} kind */
  const result = (mail, kind) => items.find((item) => item.kind === kind && item.of === mail.n);
  return items.flatMap((item, at) => {
    if (item.kind === "sent" || hasText(at - 1)) return [];
    if (item.kind !== "mail") return [item];
    const why = result(item, "undelivered")?.why ?? result(item, "sent")?.kind ?? result(item, "in_doubt")?.kind ?? "waiting";
    return [{ ...item, why, text: hasText(at) ? items[at + 1].text : "" }];
  });
}

/** @param {string} state @returns {string} */
export const deliveryText = (state) => (["waiting", "sent", "in_doubt"].includes(state) ? t(`mail-delivery-${state}`) : t(`undelivered-${state}`));

/** @param {(Person | null)[]} list */
const people = (list) => list.flatMap((who) => (who ? [visibleName(who.name ? `${who.name} <${who.address}>` : who.address)] : [])).join(", ");

/** @param {Item} item @param {number} part @returns {Promise<Blob>} */
const bytesOf = async (item, part) => (await request(`mail/${item.conversation}/${item.n}/${part}`)).blob();

/** @param {Item} item @param {number} part @param {string} name */
async function save(item, part, name) {
  try {
    const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(await bytesOf(item, part)), download: visibleName(name) });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  } catch {
    toast(t("save-failed"));
  }
}

/** @param {HTMLCanvasElement | null} canvas @param {Item} item @param {number} part */
async function draw(canvas, item, part) {
  if (!canvas || canvas.dataset.state) return;
  canvas.dataset.state = "loading";
  try {
    const image = await createImageBitmap(await bytesOf(item, part));
    const scale = Math.min(1, 1200 / Math.max(image.width, image.height));
    Object.assign(canvas, { width: Math.ceil(image.width * scale), height: Math.ceil(image.height * scale) });
    canvas.getContext("2d")?.drawImage(image, 0, 0, canvas.width, canvas.height);
    canvas.dataset.state = "drawn";
  } catch {
    canvas.hidden = true;
  }
}

/** @param {{ item: Item & { text?: string } }} props An item from `withMails`. */
export function MailItem({ item }) {
  const { mail, failed } = item.erased ? {} : mailOf(item);
  const summary = html`<div class="text"><bdi>${richText(item.text)}</bdi></div>`;
  const delivery = item.why ?? mail?.delivery;
  const unreached = mail?.recipients.filter((one) => !["sent", "waiting"].includes(one.delivery)) ?? [];
  return html`<li class=${item.seat ? "mail out" : "mail"} data-n=${item.n} data-kind="mail" data-delivery=${item.seat && delivery}>
    <span class="who"><time>${dayText(item.at)} ${clockText(item.at)}</time>
      ${item.isMerged && html`<span class="tag merged">${t("mail-merged")}</span>`}
      ${item.seat && delivery && html`<span class="delivery" role="status">${deliveryText(delivery)}</span>`}</span>
    ${item.erased ? html`<div class="text erased">${t("erased")}</div>` : mail ? html`<${Content} item=${item} mail=${mail} summary=${summary} />` : summary}
    ${unreached.map((one) => html`<small class="tag warm"><bdi>${visibleName(one.address)}</bdi>: ${deliveryText(one.delivery)}</small>`)}
    ${failed && html`<small class="soft">${t("mail-not-loaded")}</small>`}
  </li>`;
}

/** @param {{ item: Item, mail: Mail, summary: unknown }} props */
function Content({ item, mail, summary }) {
  const fields = [["mail-from", people([mail.from])], ["mail-reply-to", people([mail.reply_to])], ["mail-to", people(mail.to)], ["mail-cc", people(mail.cc)],
    ["mail-bcc", visibleName(mail.bcc.join(", "))]];
  const hasText = mail.parts.some((part) => part.kind === "text" && part.text.trim());
  /** @param {Mail["parts"][0]} part */
  const stretch = (part) => {
    const text = html`<div class="text"><bdi>${richText(part.text.trim())}</bdi></div>`;
    return part.kind === "text" || !hasText ? text : html`<details><summary>${t(`mail-fold-${part.kind}`)}</summary>${text}</details>`;
  };
  /** @param {[string, string]} check */
  const tag = ([name, result]) => html`<span class=${result === "fail" ? "tag warm" : "tag"} data-check=${name}>${name.toUpperCase()} ${t(`mail-check-${result}`)}</span>`;
  /** @param {Mail["attachments"][0]} file @param {number} at */
  const image = (file, at) => file.is_image && file.bytes <= IMAGE_BYTES_MAX && at < IMAGES_MAX &&
    html`<canvas role="img" aria-label=${visibleName(file.name)} height="0" ref=${(/** @type {HTMLCanvasElement | null} */ canvas) => void draw(canvas, item, at + 1)}></canvas>`;
  return html`<h3><bdi>${visibleName(mail.subject) || t("mail-no-subject")}</bdi></h3>
    <dl>${fields.filter(([, value]) => value).map(([id, value]) => html`<dt>${t(id)}</dt><dd><bdi>${value}</bdi></dd>`)}</dl>
    ${mail.checks && html`<div class="checks">${mail.automatic && html`<span class="tag warm">${t(`mail-automatic-${mail.automatic}`)}</span>`}
      ${mail.is_third_party && html`<span class="tag warm">${t("mail-third-party")}</span>`}
      ${Object.entries(mail.checks).map(tag)}<small class="soft">${t("mail-checks-note")}</small></div>`}
    ${mail.is_unreadable ? summary : mail.parts.map(stretch)}
    ${mail.is_cut && html`<small class="soft">${t("mail-cut")}</small>`}
    ${mail.attachments.map(image)}
    <div class="files">
      ${mail.attachments.map((file, at) => html`<button class="quiet attachment" onClick=${() => save(item, at + 1, file.name)}><bdi>${visibleName(file.name)}</bdi> <small>${bytesText(file.bytes)}</small></button>`)}
      <button class="plain original" onClick=${() => save(item, 0, `${item.n}.eml`)}>${t("mail-original")}</button>
    </div>`;
}
