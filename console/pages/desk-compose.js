// Writing e-mail: recipients that are shown before sending, attachments, a new thread, and a watch on what was sent.
//
// Drafts are kept in the tab's storage for this agent only. A reply's text is the chat's ordinary draft.

/// <reference path="../types.d.ts" />
import { html } from "./htm-preact.js";
import { close, seat, toast, update } from "./desk.js";
import { deliveryText, forgetMails, mailOf, request, session, threadOf, withMerged } from "./desk-mail.js";
import { bytesText, freshId, visible, visibleName } from "./text.js";
import { clockText, dayText, t, whyText } from "./words.js";

/**
 * @typedef {import("./desk-mail.js").Item} Item
 * @typedef {{ conversation: string, items: Item[], drafts: { reply: string } }} Chat
 * @typedef {{ name: string, media_type: string, base64: string }} Upload
 * @typedef {object} Draft
 * @property {string} id Stays the same over retries, so that the message is sent once.
 * @property {number} [n] The letter that it answers.
 * @property {string} [merged] The merged thread that holds that letter.
 * @property {boolean} [quote] Whether that letter is quoted.
 * @property {boolean} [isChanged] Whether the agent has changed anything but the text.
 * @property {string} mailbox
 * @property {string} to
 * @property {string} cc
 * @property {string} subject
 * @property {string} [text] Of a new thread.
 * @property {Upload[]} files
 * @property {boolean} [lostFiles] The attachments were too large to keep over a reload.
 * @typedef {{ conversation: string, n: number, subject: string, to: string, state: string, polls: number }} Sent
 */

const KEPT = "tidegate.desk.mail";
const NEW = "new";
const POLL_MS = 1_000;

/** @returns {{ seat?: string, mailboxes: { name: string, address: string, signature: string }[], bytes_max: number, drafts: Record<string, Draft>, sent: Sent[], busy: Set<string>, isOpen: boolean }} */
const blank = () => ({ mailboxes: [], bytes_max: 0, drafts: {}, sent: [], busy: new Set(), isOpen: false });
let state = blank();

/** Loads this agent's mailboxes and drafts, once the desk has signed in. */
function own() {
  if (!session().seat || state.seat === session().seat) return state;
  const kept = JSON.parse(sessionStorage.getItem(KEPT) ?? "null");
  const fresh = (state = { ...blank(), ...(kept?.seat === session().seat && kept.state), seat: session().seat });
  forgetMails();
  const again = () => setTimeout(() => (fresh.seat = undefined), 10_000);
  request("mailboxes").then(async (response) => Object.assign(fresh, await response.json())).catch(again).finally(update);
  state.sent.forEach(watch);
  return state;
}

function keep() {
  /** @param {Record<string, Draft>} drafts */
  const write = (drafts) => sessionStorage.setItem(KEPT, JSON.stringify({ seat: session().seat, state: { drafts, sent: state.sent } }));
  // Attachments must leave room for the chats' drafts.
  const fits = Object.values(state.drafts).reduce((sum, draft) => sum + size(draft), 0) < 2 << 20;
  write(fits ? state.drafts : Object.fromEntries(Object.entries(state.drafts).map(([key, draft]) => [key, { ...draft, files: [], lostFiles: draft.files.length > 0 }])));
  update();
}

/** @param {Draft} draft */
const size = (draft) => draft.files.reduce((sum, file) => sum + file.base64.length, 0);

/** @param {Chat} chat @returns {Item[]} What a reply can answer: our e-mail, if it began the thread, and those that people sent us. */
function letters(chat) {
  const { items } = chat;
  const first = items.find((item) => item.kind === "mail");
  const own = items.filter((item, at) => item === first || (item.kind === "mail" && !item.seat && ["customer", "from_third_party"].includes(items[at + 1]?.kind)));
  return withMerged(chat, own).filter((item) => !item.isMerged || (item.kind === "mail" && !item.seat));
}

/** @param {{ n?: number, merged?: string }} letter @returns {string} Its value under Answers. */
const choiceOf = ({ n, merged }) => (merged ? `${merged}/${n}` : `${n}`);

/** @param {Item} item */
const placeOf = (item) => ({ n: item.n, merged: item.isMerged ? item.conversation : undefined });

/** @param {Chat} chat @param {Item | undefined} item @returns {Omit<Draft, "id" | "files"> | undefined} The reply to a letter, once that has loaded. */
function replyTo(chat, item) {
  const mail = item && mailOf(item).mail;
  if (!item || !mail?.reply) return undefined;
  const mailbox = threadOf(chat)?.thread?.mailbox ?? mail.mailbox;
  return { ...placeOf(item), quote: true, mailbox, to: mail.reply.to.join(", "), cc: "", subject: mail.reply.subject };
}

/** @param {Chat | null} chat None for a new thread. @returns {Draft | undefined} Undefined until the answered message has loaded. */
function draftOf(chat) {
  const { drafts, mailboxes } = own();
  if (!chat) return (drafts[NEW] ??= { id: freshId(), mailbox: mailboxes[0]?.name, to: "", cc: "", subject: "", text: "", files: [] });
  const kept = drafts[chat.conversation];
  if (kept?.n && (kept.isChanged || chat.drafts.reply)) return kept;
  // The customer's last letter may be in a merged thread.
  if (threadOf(chat) && !threadOf(chat)?.thread) return undefined;
  /** @param {Item} item */
  const fits = (item) => !item.erased && !mailOf(item).mail?.is_third_party;
  const all = letters(chat);
  const reply = replyTo(chat, all.findLast((item) => !item.seat && fits(item)) ?? all.findLast(fits));
  const plain = reply && { id: freshId(), files: [], ...reply };
  // From the first word on, no new letter changes the recipients.
  if (plain && chat.drafts.reply) {
    drafts[chat.conversation] = plain;
    keep();
  }
  return plain;
}

/** @param {Chat | null} chat @param {Partial<Draft>} fields */
function change(chat, fields) {
  const draft = draftOf(chat);
  if (draft) state.drafts[chat?.conversation ?? NEW] = { ...draft, ...fields, isChanged: true };
  keep();
}

/** @param {Chat | null} chat @param {HTMLInputElement} input */
export async function attachToMail(chat, input) {
  const chosen = [...(input.files ?? [])];
  input.value = "";
  for (const file of chosen) {
    const most = Math.floor(own().bytes_max * 0.72);
    const draft = draftOf(chat);
    if (!draft || size(draft) * 0.75 + file.size > most) return toast(t("file-big", { name: visibleName(file.name), most: bytesText(most) }));
    const reader = new FileReader();
    await new Promise((resolve) => Object.assign(reader, { onloadend: resolve }).readAsDataURL(file));
    if (reader.error) return toast(t("file-failed", { name: visibleName(file.name), why: t("failure-bad-file") }));
    change(chat, { files: [...(draftOf(chat)?.files ?? []), { name: file.name, media_type: file.type, base64: String(reader.result).split(",")[1] ?? "" }] });
  }
}

/** @param {string} text @returns {string[]} The addresses in a field, without any names. */
const addresses = (text) => text.split(/[,;\uFF0C\uFF1B]/).map((part) => (part.match(/<(.*)>/)?.[1] ?? part).trim()).filter(Boolean);

/** @param {Chat | null} chat Sends its draft. What cannot be sent stays. */
export async function sendMail(chat) {
  const key = chat?.conversation ?? NEW;
  change(chat, {});
  const draft = state.drafts[key];
  const text = chat ? chat.drafts.reply : (draft?.text ?? "");
  if (!draft || state.busy.has(key) || (!text.trim() && !draft.files.length)) return;
  const answers = chat ? { conversation: chat.conversation, n: draft.n, merged: draft.merged } : undefined;
  const body = JSON.stringify({ id: draft.id, answers, quote: draft.quote, to: addresses(draft.to), cc: addresses(draft.cc), subject: draft.subject, text, attachments: draft.files });
  const { busy, drafts, sent } = state;
  busy.add(key);
  try {
    const response = await request(`mailboxes/${draft.mailbox}/messages`, { method: "POST", body });
    sent.push({ ...(await response.json()), subject: draft.subject, to: draft.to, state: "waiting", polls: 0 });
    watch(sent[sent.length - 1]);
    delete drafts[key];
    if (chat) emptyField(chat, text);
    else show(false);
  } catch (problem) {
    const { type, field } = /** @type {{ type?: string, field?: string }} */ (problem);
    toast(t("failed", { why: field === "/to" || field === "/cc" ? t("mail-bad-address") : field === "/quote" ? t("mail-quote-strangers") : whyText(type) }));
  }
  busy.delete(key);
  keep();
}

/** @param {Chat} chat @param {string} sent What was typed while it was being sent stays. */
function emptyField(chat, sent) {
  chat.drafts.reply = chat.drafts.reply.startsWith(sent) ? chat.drafts.reply.slice(sent.length) : chat.drafts.reply;
  const field = /** @type {HTMLTextAreaElement | null} */ (document.querySelector(`.chat[data-conversation="${chat.conversation}"] .compose[data-mail] #field`));
  if (field) field.value = chat.drafts.reply;
  session().save?.();
}

/** @param {Sent} mail Asks what became of it, ever less often, so that a failure is seen after its contact has ended. */
function watch(mail) {
  const ask = async () => {
    if (!seat || !state.sent.includes(mail)) return;
    const answer = await request(`mail/${mail.conversation}/${mail.n}`).then((response) => response.json(), (problem) => problem);
    /** @type {{ address: string, delivery: string }[]} */
    const unreached = (answer.recipients ?? []).filter((/** @type {{ delivery: string }} */ one) => !["sent", "waiting"].includes(one.delivery));
    if (unreached.length) mail.to = unreached.map((one) => one.address).join(", ");
    mail.state = unreached[0]?.delivery ?? answer.delivery ?? (answer.status === 404 ? "sent" : "waiting");
    mail.polls += 1;
    if (mail.state === "sent") state.sent = state.sent.filter((one) => one !== mail);
    if (seat) keep();
    watch(mail);
  };
  if (mail.state === "waiting") setTimeout(ask, Math.min(60, 2 ** mail.polls) * POLL_MS);
}

/** @param {boolean} isOpen */
function show(isOpen) {
  state.isOpen = isOpen;
  close();
  if (isOpen) document.getElementById("new-to")?.focus();
}

/** @param {Chat | null} chat @returns {(event: KeyboardEvent) => void} Keeps the desk's shortcuts out of a form. */
const keys = (chat) => (event) => {
  event.stopPropagation();
  if (event.isComposing) return;
  if (event.key === "Escape" && !chat) show(false);
  if (event.key !== "Enter") return;
  if (event.ctrlKey || event.metaKey) sendMail(chat);
  if (event.ctrlKey || event.metaKey || event.target instanceof HTMLInputElement) event.preventDefault();
};

/** @param {{ chat: Chat | null }} props Recipients, subject and attachments of a draft. */
export function Envelope({ chat }) {
  const draft = draftOf(chat);
  if (!draft) return html`<div class="envelope soft">${t("mail-not-loaded")}</div>`;
  const choices = chat ? letters(chat).filter((item) => mailOf(item).mail?.reply) : [];
  /** @param {string} value */
  const chosen = (value) => choices.find((one) => choiceOf(placeOf(one)) === value);
  const item = chosen(choiceOf(draft));
  const reply = item && mailOf(item).mail?.reply;
  /** @param {Item} letter */
  const option = (letter) => html`<option value=${choiceOf(placeOf(letter))}>${visibleName(mailOf(letter).mail?.from?.address ?? "")} · ${dayText(letter.at)} ${clockText(letter.at)}</option>`;
  const mailbox = own().mailboxes.find((one) => one.name === draft.mailbox);
  /** @param {"to" | "cc" | "subject"} name */
  const field = (name) => html`<label><span>${t(`mail-${name}`)}</span><input id=${chat ? `mail-${name}` : `new-${name}`} value=${draft[name]} maxlength=${name === "subject" ? 160 : 4000} autocomplete="off"
    onInput=${(/** @type {{ target: HTMLInputElement }} */ event) => change(chat, { [name]: event.target.value })} /></label>`;
  return html`<div class="envelope" onKeyDown=${keys(chat)}>
    ${reply && html`<div class="readers">
      <button type="button" class="quiet" id="mail-reply" aria-pressed=${!draft.cc} onClick=${() => change(chat, { to: reply.to.join(", "), cc: "" })}>${t("mail-reply")}</button>
      <button type="button" class="quiet" id="mail-reply-all" aria-pressed=${Boolean(draft.cc)} disabled=${!reply.cc.length} onClick=${() => change(chat, { to: reply.to.join(", "), cc: reply.cc.join(", ") })}>${t("mail-reply-all")}</button>
      <span class="soft">${mailbox?.signature && t("mail-signed")}</span></div>`}
    ${chat && choices.length > 1 && html`<label><span>${t("mail-answers")}</span>
      <select value=${choiceOf(draft)} onChange=${(/** @type {{ target: HTMLSelectElement }} */ event) => change(chat, replyTo(chat, chosen(event.target.value)) ?? {})}>
        ${choices.map(option)}</select></label>`}
    ${field("to")}${field("cc")}${field("subject")}
    ${reply?.quote && html`<div class="quoting">
      <label><input type="checkbox" checked=${draft.quote} onChange=${() => change(chat, { quote: !draft.quote })} />${t("mail-quote")}</label>
      ${draft.quote && html`<blockquote tabindex="0" aria-label=${t("mail-fold-quote")}><bdi>${visible(reply.quote)}</bdi></blockquote>`}</div>`}
    <div class="files">${draft.lostFiles && html`<span class="tag warm">${t("mail-files-lost")}</span>`}
      ${draft.files.map((file) => html`<button type="button" class="quiet attachment" title=${t("mail-remove")} onClick=${() => change(chat, { files: draft.files.filter((one) => one !== file) })}><bdi>${visibleName(file.name)}</bdi> ×</button>`)}</div>
  </div>`;
}

export function NewMailButton() {
  return own().mailboxes.length > 0 && html`<button id="new-mail" class="quiet" onClick=${() => show(true)}>${t("mail-new")}</button>`;
}

export function NewMail() {
  const draft = own().isOpen && draftOf(null);
  if (!draft) return null;
  return html`<div class="veil"><div class="sheet new-mail" role="dialog" aria-modal="true" aria-label=${t("mail-new")} onKeyDown=${keys(null)}>
    <h2>${t("mail-new")}<button class="quiet" onClick=${() => show(false)}>${t("close")} <kbd>Esc</kbd></button></h2>
    <div class="envelope"><label><span>${t("mail-from")}</span>
      <select value=${draft.mailbox} onChange=${(/** @type {{ target: HTMLSelectElement }} */ event) => change(null, { mailbox: event.target.value })}>
        ${state.mailboxes.map((one) => html`<option value=${one.name}>${one.address}</option>`)}</select></label></div>
    <${Envelope} chat=${null} />
    <textarea id="new-text" rows="10" aria-label=${t("mail-text")} value=${draft.text} onInput=${(/** @type {{ target: HTMLTextAreaElement }} */ event) => change(null, { text: event.target.value })}></textarea>
    <div class="inline"><label class="attach" title=${t("attach")}>＋<input type="file" multiple aria-label=${t("attach")} onChange=${(/** @type {{ target: HTMLInputElement }} */ event) => attachToMail(null, event.target)} /></label>
      <span class="grow"></span><button id="new-send" disabled=${state.busy.has(NEW)} onClick=${() => sendMail(null)}>${t("send")} <kbd>Ctrl Enter</kbd></button></div>
  </div></div>`;
}

/** Sent mail that is late or has failed. A failure stays until the agent closes it. */
export function Unsent() {
  /** @param {Sent} mail */
  const dismiss = (mail) => ((state.sent = state.sent.filter((one) => one !== mail)), keep());
  return own().sent.filter((mail) => mail.state !== "waiting" || mail.polls === 4).map(
    (mail) => html`<div class="unsent-mail" role="alert" key=${`${mail.conversation}/${mail.n}`}>${deliveryText(mail.state)}<br /><bdi>${visibleName(`${mail.to} · ${mail.subject}`)}</bdi>
      ${mail.state !== "waiting" && html` <button class="quiet" onClick=${() => dismiss(mail)}>${t("close")}</button>`}</div>`,
  );
}
