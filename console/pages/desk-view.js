// What an agent sees: offers, chats by risk, the conversation, what to know of it. It draws and asks; it decides nothing.
//
// Every text of a customer passes `visible` and stands in a text node of its own isolate. Long conversations are drawn from
// their end; what is further up comes at a press.

import { html } from "./htm-preact.js";
import { KEYS, act, choices, close, current, isNumbered, label, mails, nameOf, open, outdated, queueName, seat, serves, signIn, submit, ui, undecided, update, wrote, toast } from "./desk.js";
import { CallBar, CallItem, DialButton, DialForm, MicrophoneBanner } from "./desk-call.js";
import { Envelope, NewMail, NewMailButton, Unsent } from "./desk-compose.js";
import { Connected, Handover, Profile, Tags, Task } from "./desk-customer.js";
import { advises, draft, leftovers } from "./desk-drafts.js";
import { FileItem } from "./desk-files.js";
import { History, searchHistory } from "./desk-history.js";
import { MailItem, withMails, withMerged } from "./desk-mail.js";
import { written } from "./desk-order.js";
import { Past } from "./desk-past.js";
import { Picker, agentName, formerAgent, isOwn, lookUp } from "./desk-people.js";
import { replies } from "./desk-replies.js";
import { signInAddress } from "./desk-session.js";
import { richText } from "./rich-text.js";
import { charactersLeft, limited, spoken, visible, visibleName } from "./text.js";
import { clockText, dueText, known, language, t, whyText } from "./words.js";

const ITEMS_MORE = 200;

/** A span of time for people: m:ss. */
function span(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  return `${Math.floor(s / 60)}:${String(s % 60).padStart(2, "0")}`;
}

export function Desk() {
  const state = seat.link.state;
  if (state === "replaced" || state === "refused") return html`<${Gone} state=${state} />`;
  // Each banner has a place of its own. If they shared one, its siblings would be moved and the text field would lose the focus.
  const isCut = ["reconnecting", "offline", "stale"].includes(state);
  return html`<main class="desk" data-link=${state} data-presence=${seat.presence} data-chats=${seat.chats.size} data-details=${ui.details || undefined}>
    <${Top} state=${state} />
    ${isCut && html`<div class="banner" data-state=${state} role="alert">${t(`banner-${state}`)}</div>`}
    ${!isCut && html`<${MicrophoneBanner} />`}
    <${Chats} />
    <section class="middle">
      <${Offers} />
      <${Chat} key=${current()?.id} chat=${current()} />
    </section>
    <${Context} key=${current()?.id} chat=${current()} />
    <${Sheet} />
    <${NewMail} />
    <div class="toasts" aria-live="polite"><${Unsent} />${ui.toasts.map((one) => html`<div key=${one.id}>${one.text}</div>`)}</div>
  </main>`;
}

function Gone({ state }) {
  const back = () => signIn(seat.token);
  return html`<main class="gate" data-link=${state}><div class="card">
    <h1><span class="mark"></span>${t(`state-${state}`)}</h1>
    <p>${state === "replaced" ? t("replaced") : whyText(seat.refusal?.type)}</p>
    ${state === "replaced" && html`<button id="back" onClick=${back}>${t("replaced-back")}</button>`}
    ${state === "refused" && html`<a class="button" id="sign-in" href=${signInAddress()}>${t("sign-in")}</a>`}
    <button type="button" class="plain" id="language" onClick=${act.language}>${t("language")}</button>
  </div></main>`;
}

function Top({ state }) {
  const why = seat.catalogue.pause.find((one) => one.code === seat.reason) ?? { code: seat.reason };
  const pausing = seat.presence === "paused" && seat.reason ? `: ${label(why, "pause")}` : "";
  return html`<header>
    <b class="brand"><span class="mark"></span>${seat.catalogue.agent ? visibleName(seat.catalogue.agent) : t("title")}</b>
    <span class="pill link" data-state=${state}>${t(`state-${state}`)}</span>
    <span class="pill presence" data-state=${seat.presence}>${t(`presence-${seat.presence}`)}${pausing}</span>
    ${seat.presence === "not_responding" && html`<span class="hint">${t("not-responding")}</span>`}
    <span class="grow"></span>
    ${seat.presence !== "ready" && html`<button id="ready" onClick=${act.ready}>${t("go-ready")} <kbd>Alt R</kbd></button>`}
    <${DialButton} />
    <${NewMailButton} />
    <button id="pause" class="quiet" onClick=${() => open("pause")}>${t("pause")} <kbd>Alt P</kbd></button>
    <button id="history" class="quiet wide" onClick=${() => act.history()}>${t("history")}</button>
    <button class="quiet wide" onClick=${act.sound} aria-pressed=${ui.sound}>${ui.sound ? t("sound-on") : t("sound-off")}</button>
    ${globalThis.Notification?.permission !== "granted" && html`<button class="quiet wide" onClick=${act.notify}>${t("notify")}</button>`}
    <button id="language" class="quiet wide" onClick=${act.language}>${t("language")}</button>
    <button id="palette" class="quiet" title=${t("palette")} onClick=${() => open("palette")}><span class="narrow">${t("palette")}</span><kbd>Ctrl K</kbd></button>
    <button class="quiet wide" title=${t("help")} onClick=${() => open("help")}><kbd>?</kbd></button>
    <button id="sign-out" class="quiet wide" onClick=${act.signOut}>${t("sign-out")}</button>
  </header>`;
}

function Chats() {
  const chats = seat.ordered();
  const late = chats.filter((chat) => seat.risk(chat) === "breach").length;
  return html`<nav aria-label=${t("chats")}>
    <h2>${t("chats")} <small>${chats.length}</small>
      ${late > 0 && html`<button class="late" onClick=${act.overdue}>${t("overdue", { count: late })} <kbd>Alt J</kbd></button>`}</h2>
    ${chats.length === 0 && html`<p class="empty">${t("chats-none")}<br /><small>${seat.presence === "ready" ? t("chats-none-ready") : t("chats-none-lead")}</small></p>`}
    <ul>${seat.all().map((chat) => html`<${Row} key=${chat.id} chat=${chat} />`)}</ul>
  </nav>`;
}

function Row({ chat }) {
  // Only what the customer and the agents said stands under the customer's name.
  const isSaid = (item) => (item.isMerged ? !item.isThirdParty : ["customer", "agent", "ai", "whisper"].includes(item.kind));
  const last = withMerged(chat, chat.items).findLast((item) => (item.text || item.file) && isSaid(item));
  const waited = seat.unanswered(chat);
  const risk = seat.risk(chat);
  const state = chat.ended ? t(leftovers(chat).length ? "unsent" : isKept(chat) ? "item-pending" : "item-ended") : chat.wrapUntil ? t("in-wrap-up") : chat.parked ? t(chat.parked === "quiet" ? "parked-quiet" : "parked-interrupted") : waited ? t("unanswered", { time: span(waited) }) : last ? t("answered") : "";
  return html`<li><button class="row" data-claim=${chat.claim} data-conversation=${chat.conversation} data-risk=${risk} data-n=${chat.n}
      data-ended=${chat.ended} aria-current=${chat === ui.active} onClick=${() => act.go(chat)}>
    <span class="name"><bdi>${nameOf(chat)}</bdi>${chat.unread > 0 && html`<em>${chat.unread}</em>`}</span>
    <span class="when" data-wrap=${Boolean(chat.wrapUntil)}>${state}</span>
    <span class="last"><bdi>${seat.isTyping(chat) ? t("typing") : visibleName(last?.text ?? last?.file?.name ?? "").slice(0, 60)}</bdi></span>
    ${chat.number && html`<kbd>${chat.number}</kbd>`}
  </button></li>`;
}

function Offers() {
  return html`<div class="offers" role="region" aria-label=${t("offer")} aria-live="assertive">${[...seat.offers.values()].map((offer) => html`<${Offer} key=${offer.offer} offer=${offer} />`)}</div>`;
}

function Offer({ offer }) {
  const left = Math.max(0, offer.until - performance.now());
  const asked = seat.asked("accept", "offer", offer.offer);
  const { role, by } = seat.roles.get(offer.offer) ?? {};
  const title = !role ? t("offer") : t(role === "consult" ? "offer-consult" : "offer-conference", { name: by ? agentName(by) : t("agent-other") });
  return html`<article class="offer" data-role=${role} data-offer=${offer.offer} data-left=${Math.round(left)}>
    <div class="left" style=${{ width: `${(100 * left) / offer.total}%` }}></div>
    <div class="what"><b>${title}</b>
      <span>${offer.queue && html`<bdi class="tag">${queueName(offer.queue)}</bdi>`}
        ${offer.channel && html`<bdi class="tag">${visibleName(offer.channel)}</bdi>`}${offer.class && html`<bdi class="tag">${visibleName(offer.class)}</bdi>`}
        ${offer.returned && html`<span class="tag warm">${t("offer-returned")}</span>`}
        ${offer.customer && html`<bdi class="tag">${visibleName(offer.customer)}</bdi>`}
        <span class="soft" hidden=${Boolean(role)}>${t("offer-waited", { time: span((offer.waited_ms ?? offer.now - offer.waiting_since) + performance.now() - offer.seen) })}</span></span></div>
    <strong class="count">${left > 0 ? Math.ceil(left / 1000) : "0"}</strong>
    <button class="accept" disabled=${asked || left === 0} onClick=${() => act.accept(offer)}>${left === 0 ? t("offer-expiring") : asked ? t("offer-accepting") : t("accept")} <kbd>Enter</kbd></button>
    <button class="quiet decline" onClick=${() => open("decline", offer)}>${t("decline")} <kbd>Esc</kbd></button>
  </article>`;
}

/** @param {import("./desk-drafts.js").Chat} chat Whether its claim ended because it waits for the customer, or is snoozed. */
const isKept = (chat) => !chat.role && chat.items.findLast((item) => ["pending", "assigned", "ended"].includes(item.kind))?.kind === "pending";

/** @param {import("./desk-drafts.js").Chat} chat */
const resume = ({ conversation, contact }) => seat.command("take", { conversation, contact });

function Chat({ chat }) {
  if (!chat) return html`<div class="nothing"><span class="mark big"></span><p>${seat.presence === "ready" ? t("chats-none-ready") : t("chats-none-lead")}</p></div>`;
  const items = withMerged(chat, withMails(written(chat.items))).slice(-ui.shown);
  const live = serves(chat);
  const customer = nameOf(chat);
  const unsent = live ? chat.unsent : [...chat.unsent, chat.drafts[chat.internal ? "reply" : "note"]].filter(Boolean);
  return html`<div class="chat" data-conversation=${chat.conversation}>
    <div class="bar"><div class="person"><h2 id="customer-name"><bdi>${nameOf(chat)}</bdi></h2>${live && html`<${Connected} chat=${chat} />`}</div>
      <button class="quiet" id="details" onClick=${act.details}>${t("details")}</button>
      ${live && seat.catalogue.orders?.length > 0 && html`<button class="quiet" id="order" onClick=${() => open("order")}>${t("order")}</button>`}
      ${live && !chat.role && html`<button class="quiet" id="invite" onClick=${() => open("invite")}>${t("invite")} <kbd>Alt I</kbd></button>`}
      ${live && html`<button class="quiet" id="transfer" onClick=${() => open("transfer")}>${t("transfer")} <kbd>Alt T</kbd></button>
        <button class="quiet" id="end" disabled=${seat.asked("end", "claim", chat.claim)} onClick=${act.end}>${t("end")} <kbd>Alt E</kbd></button>`}
      <${CallBar} chat=${chat} /></div>
    ${live && html`<${Handover} chat=${chat} />`}
    <ol class="log" aria-label=${t("transcript")} aria-live="polite" tabindex="0">
      <${Past} chat=${chat} />
      ${chat.items.length > ui.shown && html`<li class="event"><button class="quiet" onClick=${() => ((ui.shown += ITEMS_MORE), update())}>${t("earlier")}</button></li>`}
      ${items.map((item) => html`<${Item} key=${item.isMerged ? `${item.conversation}/${item.n}` : item.n} item=${item} customer=${customer} />`)}
      ${seat.pending(chat).map((one) => html`<li class="mine pending" key=${one.id}><span class="who">${t("me")} · ${t("pending")}</span><p><bdi>${visible(one.frame.text ?? one.frame.name)}</bdi></p></li>`)}
      ${unsent.map((text) => html`<li class="mine unsent"><span class="who">${t("unsent")}</span><p><bdi>${visible(text)}</bdi></p></li>`)}
      ${seat.isTyping(chat) && html`<li class="event typing">${t("customer")} ${t("typing")}</li>`}
    </ol>
    <div>
      ${chat.hint && live && !chat.internal && html`<${Hint} hint=${chat.hint} />`}
      ${chat.wrapUntil && html`<${WrapUp} chat=${chat} />`}
      ${chat.ended && html`<div class="over" role="status"><span>${t(isKept(chat) ? "kept" : "failure-claim-gone")}</span>
        ${isKept(chat) && html`<button class="quiet" id="resume" onClick=${() => resume(chat)}>${t("kept-resume")}</button>`}
        <button class="quiet" id="dismiss" onClick=${act.dismiss}>${t(leftovers(chat).length ? "discard" : "close")} <kbd>Alt E</kbd></button></div>`}
    </div>
    <${Compose} chat=${chat} />
  </div>`;
}

/**
 * The text field. It stays in place, and keeps the focus, when the chat ends.
 * @param {{ chat: import("./desk-drafts.js").Chat }} props
 */
function Compose({ chat }) {
  const live = serves(chat);
  const isMail = mails(chat);
  const left = isMail ? Infinity : charactersLeft(draft(chat));
  const to = !live ? "nobody" : undecided(chat) ? "undecided" : chat.internal ? "colleagues" : "customer";
  const input = (event) => {
    wrote(event.target);
    // A phone's keyboard sends text without keys.
    if (live && event.data === "/" && event.target.value === "/" && !event.isComposing) open("canned");
  };
  return html`<form class="compose" data-to=${to} data-mail=${isMail || undefined} onSubmit=${(event) => event.preventDefault()}>
    <div class="readers" hidden=${!live}>
      <button type="button" class="quiet" id="reply" aria-pressed=${to === "customer"} disabled=${advises(chat.role)} onClick=${() => act.writeTo(false)}>${t("reply")}</button>
      <button type="button" class="quiet" id="whisper" aria-pressed=${to === "colleagues"} onClick=${() => act.writeTo(true)}>${t("whisper")}</button>
      <kbd>Alt N</kbd><span class="grow"></span>
      <button type="button" class="quiet" id="canned" onClick=${() => open("canned")}>${t("canned")} <kbd>/</kbd></button>
      <span class="mode" role="status">${to === "colleagues" ? t("whisper-hint") : to === "undecided" ? t("choose-reader") : !isMail && seat.chats.size > 1 && t("writing-to", { name: nameOf(chat) })}</span>
    </div>
    ${isMail && to === "customer" && html`<${Envelope} chat=${chat} />`}
    <label class="attach" title=${t("attach")} hidden=${to !== "customer" || !(seat.catalogue.file_bytes_max > 0)}>＋<input type="file" multiple=${isMail} aria-label=${t("attach")} onChange=${(event) => act.attach(event.target)} /></label>
    <textarea id="field" key=${chat.internal ? "note" : "reply"} rows=${isMail ? 6 : 2} ref=${bind} aria-label=${chat.internal ? t("whisper") : t("field")} onInput=${input}
      placeholder=${!live ? t("failure-not-open") : chat.internal ? t("whisper") : isMail ? t("mail-text") : t("placeholder")}></textarea>
    <button id="send" disabled=${!live} onClick=${submit}>${chat.internal ? t("whisper-send") : t("send")} <kbd>${isMail ? "Ctrl Enter" : "Enter"}</kbd></button>
    <small class="soft" hidden=${!(left < 200)}>${left < 200 && t("left", { count: left })}</small>
  </form>`;
}

/** What a machine would answer, for the agent to send, change or dismiss; and what asks for care. */
function Hint({ hint }) {
  const topic = known(`topic-${hint.alert}`) ? t(`topic-${hint.alert}`) : visibleName(hint.alert);
  const care = hint.alert && (known(`alert-${hint.alert}`) ? t(`alert-${hint.alert}`) : t("alert-topic", { topic }));
  return html`<section class="draft" aria-label=${t("draft")} data-n=${hint.n}>
    ${care && html`<p class="tag warm" role="alert">${care}</p>`}
    ${hint.text && html`<small>${t("draft")}${hint.source && html` · <bdi>${visibleName(hint.source)}</bdi>`}</small><p><bdi>${visible(hint.text)}</bdi></p>
      <div><button id="draft-send" onClick=${act.sendDraft}>${t("draft-send")}</button>
      <button class="quiet" id="draft-edit" onClick=${act.editDraft}>${t("draft-edit")}</button>
      <button class="quiet" id="draft-dismiss" onClick=${act.dismissDraft}>${t("draft-dismiss")}</button></div>`}
  </section>`;
}

function bind(field) {
  if (!field || field.bound) return;
  field.bound = true;
  field.value = draft(current());
  limited(field, (kept) => toast(t("cut", kept)), () => !mails(current()));
}

export function Item({ item, customer = t("customer") }) {
  if (item.kind === "mail") return html`<${MailItem} item=${item} />`;
  if (["call", "recording", "voicemail"].includes(item.kind)) return html`<${CallItem} item=${item} />`;
  if (["from_third_party", "to_third_party"].includes(item.kind)) {
    return html`<li class=${item.seat ? "mine" : "theirs"} data-n=${item.n} data-kind=${item.kind}>
      <span class="who">${t(`item-${item.kind}`)} <time>${clockText(item.at)}</time></span>
      ${item.erased ? html`<p class="erased">${t("erased")}</p>` : html`<p><bdi>${richText(spoken(item))}</bdi></p>`}</li>`;
  }
  if (["customer", "agent", "ai", "whisper"].includes(item.kind)) {
    // A handover note opens with the reason's code. The `handed_over` item that follows says it in words.
    const note = item.kind === "whisper" && item.ai ? item.text?.replace(/^.+?: [a-z]+(\n|$)/, "") : undefined;
    if (note === "") return null;
    const isMine = !item.seat || (isOwn(item.seat) && !formerAgent(item.seat, item.at));
    const author = item.kind === "customer" ? customer : item.kind === "ai" || item.ai ? t("ai") : isMine ? t("me") : agentName(item.seat, item.at);
    const who = item.kind !== "whisper" ? author : item.ai ? t("summary") : t("whispered", { name: author });
    return html`<li class=${item.kind === "customer" ? "theirs" : "mine"} data-n=${item.n} data-kind=${item.kind}>
      <span class="who"><bdi>${who}</bdi> <time>${clockText(item.at)}</time></span>
      ${item.erased
        ? html`<p class="erased">${t("erased")}</p>`
        : item.file
        ? html`<${FileItem} file=${item.file} />`
        : html`<p><bdi>${richText(note ?? spoken(item))}</bdi></p>`}</li>`;
  }
  if (["other", "profile", "task", "emailing"].includes(item.kind) || (item.kind === "tags" && !item.tags)) return null;
  if (["assigned", "joined", "gone", "tags"].includes(item.kind)) {
    // Whoever arrives may be new on their seat.
    if (item.seat && !item.ai && !isOwn(item.seat)) lookUp(item.seat, item.at);
    const words = item.tags
      ? t("item-tags", { tags: visibleName(item.tags.join(", ")) || t("kept-none") })
      : t(item.kind === "joined" && advises(item.role) ? "item-advises" : `item-${item.kind}`, { name: item.ai ? t("ai") : agentName(item.seat, item.at) });
    return html`<li class="event" data-n=${item.n} data-kind=${item.kind}>${words} <time>${clockText(item.at)}</time></li>`;
  }
  if (["emailed", "not_emailed", "email_answered", "email_stopped"].includes(item.kind)) {
    const words = item.why ? t(`not-emailed-${item.why}`) : t(`item-${item.kind}`, { address: visibleName(item.text ?? "") });
    return html`<li class="event" data-n=${item.n} data-kind=${item.kind}>${words} <time>${clockText(item.at)}</time></li>`;
  }
  if (item.kind === "signed_in") {
    const words = t("item-signed_in", { id: visibleName(item.text ?? t("erased")) });
    return html`<li class="event" data-n=${item.n} data-kind="signed_in">${words} <time>${clockText(item.at)}</time></li>`;
  }
  if (item.kind === "answer") {
    const value = item.question === "solved" ? t(item.value ? "asked-yes" : "asked-no") : item.value;
    return html`<li class="event" data-n=${item.n} data-kind="answer">${t(`asked-${item.question}`)} ${value} <time>${clockText(item.at)}</time></li>`;
  }
  if (["order", "order_made", "order_warned", "order_late", "survey"].includes(item.kind)) {
    const words = t(`item-${item.kind}`, { kind: visibleName(item.reason ?? ""), due: item.due ? dueText(item.due) : "" });
    return html`<li class="event" data-n=${item.n} data-kind=${item.kind}>${words} <time>${clockText(item.at)}</time></li>`;
  }
  const words = item.kind === "late" ? t("item-late", { time: span(item.late_ms) }) : item.kind === "undelivered" ? t(`undelivered-${item.why}`) : item.kind === "handed_over" ? t(`handed-${item.why}`) : ["began", "queued", "transferred", "peak_offer", "callback_asked", "callback_missed", "ended", "in_doubt", "linked", "unlinked", "pending", "woken", "merged"].includes(item.kind) ? t(`item-${item.kind}`) : "";
  return html`<li class="event" data-n=${item.n} data-kind=${item.kind}>${words} <time>${clockText(item.at)}</time></li>`;
}

function WrapUp({ chat }) {
  const left = Math.max(0, Math.ceil((chat.wrapUntil - performance.now()) / 1000));
  return html`<div class="wrapup" tabindex="-1" role="group" aria-label=${t("wrap-up")}>
    <h3>${t("wrap-up")} <span class="count">${t("wrap-up-left", { seconds: left })}</span></h3>
    <div class="codes">${seat.wrapUps(chat).map((one, at) => html`<button class="quiet" data-code=${one.code} onClick=${() => act.wrapUp(one.code)}>${at < 9 && ui.choosing && html`<kbd>${at + 1}</kbd>`} ${label(one, "wrap")}</button>`)}</div>
    <small class="soft">${ui.choosing ? t("wrap-up-lead") : t("wrap-up-keys")}</small>
    ${chat.summary && html`<section class="draft" id="summed"><small>${t("summed")}</small><p><bdi>${visible(chat.summary)}</bdi></p>
      <div><button class="quiet" onClick=${() => navigator.clipboard?.writeText(chat.summary)}>${t("summed-copy")}</button></div></section>`}
  </div>`;
}

/**
 * Who transferred the current contact, if anybody did.
 * @param {{ kind: string, seat?: string, ai?: boolean, at: number }[]} items The transcript.
 * @returns {string | undefined}
 */
function transferredFrom(items) {
  const at = items.findLastIndex((item) => item.kind === "transferred" || item.kind === "began");
  const from = items[at]?.kind === "transferred" && items.slice(0, at).findLast((item) => item.kind === "assigned");
  if (!from) return undefined;
  return from.ai ? t("context-from-ai") : t("context-from", { name: agentName(from.seat, from.at) });
}

function Context({ chat }) {
  if (!chat) return html`<aside class="context"></aside>`;
  const about = seat.about(chat);
  const unknown = t("context-unknown");
  const began = chat.items.filter((item) => item.kind === "began").length;
  const due = chat.items.findLast((item) => item.kind === "order")?.due;
  // In wrap-up the last transfer may be this agent's own.
  const origin = serves(chat) && (transferredFrom(chat.items) ?? (about.returned && t("offer-returned")));
  const rows = [
    ["context-due", due && dueText(due)],
    ["context-contact", chat.contact],
    ["context-queue", about.queue && queueName(about.queue)],
    ["context-channel", about.channel && visibleName(about.channel)],
    ["context-class", about.class && visibleName(about.class)],
    ["context-skills", about.skills && Object.entries(about.skills).map(([name, level]) => `${visibleName(name)} ${level}`).join(", ")],
    ["context-waited", about.waiting_since && span(about.waited_ms ?? about.now - about.waiting_since)],
    ["context-replies", (chat.replies ?? about.replies)?.left],
    ["context-began", Math.max(0, began - 1) + (chat.past?.length ?? 0) || t("kept-none")],
  ];
  return html`<aside class="context">
    <button class="quiet" id="details-close" onClick=${close}>${t("back")}</button>
    <${Profile} chat=${chat} />
    <${Task} chat=${chat} />
    <${Tags} chat=${chat} />
    <h2>${t("context")}</h2>
    <dl>${rows.filter(([, value]) => value !== undefined && value !== "" && value !== null).map(([id, value]) => html`<dt>${t(id)}</dt><dd><bdi>${value ?? unknown}</bdi></dd>`)}</dl>
    ${origin && html`<p class="tag warm">${origin}</p>`}
    ${!chat.ended && html`<button class="quiet" id="customer-history" onClick=${() => act.history(chat.conversation)}>${t("history-of")}</button>`}
    <h3>${t("canned")}</h3>
    <ul class="canned">${replies("").slice(0, 3).map((one) => html`<li><button class="quiet" onClick=${one.run}><bdi>${one.text}</bdi></button></li>`)}</ul>
  </aside>`;
}

const SHEETS = { palette: "palette", pause: "pause", decline: "decline-why", canned: "canned", transfer: "transfer-to", invite: "invite-to", order: "order-to", dial: "dial", help: "help", history: "history", leave: "leave" };
/** The dialogs that have a search, and its hint. */
const SEARCHES = { palette: "palette-hint", canned: "canned-search", transfer: "transfer-search", invite: "invite-search", history: "history-search" };

function Sheet() {
  if (!ui.open) return null;
  const title = t(SHEETS[ui.open]);
  const search = (event) => {
    Object.assign(ui, { search: event.target.value, picked: 0 });
    if (ui.open === "history") searchHistory();
    update();
  };
  const list = choices();
  const row = (one, at) => html`<li>${one.group !== list[at - 1]?.group && html`<h3>${one.group}</h3>`}
    <button class=${at === ui.picked ? "quiet picked" : "quiet"} ...${one.data} onClick=${one.run}>
      ${at < 9 && isNumbered(one) && html`<kbd>${at + 1}</kbd>`}<span><bdi>${one.text}</bdi></span>${one.detail}${one.key && html`<kbd class="end">${one.key}</kbd>`}</button></li>`;
  return html`<div class="veil" onClick=${(event) => event.target === event.currentTarget && close()}>
    <div class="sheet" role="dialog" aria-modal="true" aria-label=${title} data-open=${ui.open} lang=${language() === "zh" ? "zh-CN" : "en"}>
      <h2>${title}<button class="quiet" onClick=${close}>${t("close")} <kbd>Esc</kbd></button></h2>
      ${ui.open === "help" ? html`<p class="soft">${t("help-lead")}</p><dl class="keys">${KEYS.map(([keys, id]) => html`<dt><kbd>${keys}</kbd></dt><dd>${t(id)}</dd>`)}</dl>` : null}
      <p class="soft" role="status" hidden=${!outdated()}>${outdated()}</p>
      ${ui.open === "leave" && html`<p>${t("leave-lead")}</p>`}
      ${SEARCHES[ui.open] && html`<input id="search" type="text" autocomplete="off" maxlength="64" value=${ui.search} onInput=${search} aria-label=${t(SEARCHES[ui.open])} placeholder=${t(SEARCHES[ui.open])} />`}
      ${["transfer", "invite"].includes(ui.open) && html`<${Picker} />`}
      ${ui.open === "history" && html`<${History} />`}
      <ul class="choices">${list.map(row)}</ul>
      ${ui.open === "canned" && !list.length && html`<p class="soft" role="status">${t("canned-none")}</p>`}
      ${ui.open === "dial" && html`<${DialForm} />`}
    </div></div>`;
}
