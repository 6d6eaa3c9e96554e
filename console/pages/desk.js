// An agent's desk: what the agent does, by mouse, key or palette; each act is one function here, whatever asked for it.
//
// The seat (desk-seat.js) says what is so, the view (desk-view.js) draws it; this file holds what is open on the screen and
// what a key means at the moment. No key is taken while an input method is composing.
//
// Only the agent changes where keys go. What the node says never switches the chat, moves the focus, changes who reads the field or
// closes a dialog, unless it completes what the agent asked for and nothing was typed since (`ui.awaited`).
// Whatever is typed after accepting an offer with an empty field is meant for the new customer, and goes along (`ui.opening`).

import { html, render } from "./htm-preact.js";
import { callerOf, cannotRead, followCalls } from "./desk-call.js";
import { attachToMail, sendMail } from "./desk-compose.js";
import { restoreContext, saveContext } from "./desk-context.js";
import { profileOf } from "./desk-customer.js";
import { advises, draft, inConsult, leftovers, setDraft } from "./desk-drafts.js";
import { mediaType } from "./desk-files.js";
import { leaveTranscript, pastContacts, resetHistory } from "./desk-history.js";
import { resetPicker, targets } from "./desk-people.js";
import { keepReply, loadReplies, replies, selectUnfilled } from "./desk-replies.js";
import { Seat } from "./desk-seat.js";
import { endSession, firstToken, renewToken, toSignIn } from "./desk-session.js";
import { Desk } from "./desk-view.js";
import { switchAddress } from "./session.js";
import { bytesText, composing, fitting, NAME_BYTES_MAX, visibleName } from "./text.js";
import { chosen, firstLanguage, known, language, speak, store, stored, t, whyText } from "./words.js";

/** An Enter that was meant for something else must not accept an offer that has just slid under it. */
const OFFER_SETTLES_MS = 400;
const TYPING_EVERY_MS = 2_000;
const ITEMS_SHOWN = 200;
/** How long signing out waits for the node to take the agent's chats back. */
const SIGN_OUT_MS = 2_000;

/** What is open on the screen. */
export const ui = {
  /** The chat on screen, also when it has ended. */
  active: null,
  /** The claim that the agent is closing. Its answer may move the focus. */
  awaited: null,
  /** The offer that they accepted with an empty field. */
  opening: null,
  /** What was typed for that customer while the desk had no field. */
  ahead: "",
  /** Whether accepting has failed since the last message, so that the field may hold words for another customer. */
  strayed: false,
  /** Whether number keys choose a disposition. */
  choosing: false,
  /** The offer that the decline dialog is about. */
  declining: null,
  /** The palette's commands, fixed when it opens. */
  commands: [],
  /** help, palette, pause, canned, decline, transfer, invite, order, dial, history, leave; one at a time. */
  open: null,
  picked: 0,
  search: "",
  shown: ITEMS_SHOWN,
  toasts: [],
  sound: stored("desk.sound") !== "0",
  /** Whether a narrow screen shows the customer's details over the chat. */
  details: false,
  /** The text that the agent was warned about, because it has a variable without a value. */
  warned: null,
  /** The command that signs out, while it is on its way. */
  leaving: null,
};
export let seat = null;

// --- Acts.

export const act = {
  accept(offer = first()) {
    if (!offer || seat.asked("accept", "offer", offer.offer)) return;
    if (!current() || !draft(current())) {
      Object.assign(ui, { opening: offer.offer, ahead: "" });
      document.getElementById("field")?.focus();
    } else if (current().ended) ui.awaited = offer.offer;
    else toast(t("accepted-behind", { name: nameOf(current()) }));
    seat.command("accept", { offer: offer.offer });
  },
  decline(offer, code) {
    close();
    seat.command("decline", { offer: offer.offer, reason: code });
  },
  ready: () => (close(), seat.command("presence", { state: "ready" })),
  pause: (code) => (close(), seat.command("presence", { state: "paused", reason: code })),
  signOut() {
    if (ui.open !== "leave" && seat.all().some((chat) => !chat.ended || leftovers(chat).length)) return open("leave");
    ui.leaving ??= seat.command("sign_out");
    close();
    setTimeout(leave, SIGN_OUT_MS);
  },
  /** @param {string} [conversation] Only its contacts; otherwise those that the agent handled. */
  history(conversation) {
    resetHistory(conversation);
    open("history");
  },
  details() {
    ui.details = true;
    after(() => document.getElementById("details-close")?.focus());
  },
  tag() {
    Object.assign(ui, { details: true, choosing: false });
    after(() => document.getElementById("tag")?.focus());
  },
  go(chat) {
    Object.assign(ui, { active: chat ?? null, shown: ITEMS_SHOWN, awaited: null, opening: null, strayed: false });
    if (chat) chat.unread = 0;
    close();
    scrollDown();
  },
  step(by) {
    const chats = seat.all();
    if (!chats.length) return;
    act.go(chats[(chats.indexOf(current()) + by + chats.length) % chats.length]);
  },
  overdue: () => act.go(seat.ordered()[0] ?? current()),
  /** Closes an ended chat and discards its unsent text. */
  dismiss() {
    seat.ended = seat.ended.filter((chat) => chat !== current());
    seat.save();
    act.go(seat.ordered()[0]);
  },
  /** @param {boolean} internal Whether the field is for colleagues from now on, or for the customer. */
  writeTo(internal) {
    const chat = current();
    if (!serves(chat) || (!internal && advises(chat.role))) return;
    // Text that was held back for this choice goes along.
    if (internal && undecided(chat)) chat.drafts = { reply: "", note: chat.drafts.reply };
    chat.internal = internal;
    seat.save();
    close();
  },
  /** Hands the keys to the dispositions. */
  choose() {
    if (!current()?.wrapUntil) return;
    Object.assign(ui, { choosing: true, open: null });
    after(() => document.querySelector(".wrapup").focus());
  },
  /** Sends a reply to the customer. */
  send(text) {
    const chat = current();
    if (!serves(chat) || !text.trim()) return;
    // What was made of a draft is told: it becomes a better one.
    const draft = chat.hint && chat.editing === chat.hint.n ? { draft: chat.editing } : {};
    seat.command("send", { claim: chat.claim, text: text.trim(), ...draft });
    Object.assign(chat, { hint: null, editing: null });
    after(scrollDown);
  },
  sendDraft() {
    const chat = current();
    chat.editing = chat.hint.n;
    act.send(chat.hint.text);
  },
  editDraft() {
    const chat = current();
    chat.editing = chat.hint.n;
    act.insert(chat.hint.text);
  },
  dismissDraft() {
    const chat = current();
    seat.link.send({ type: "dismiss", claim: chat.claim, n: chat.hint.n });
    chat.hint = null;
    update();
  },
  end: () => serves(current()) && (hasJustWritten(current()) ? toast(t("end-new-message")) : finish("end")),
  wrapUp: (code) => current()?.wrapUntil && finish("wrap_up", { code }),
  transfer(to) {
    close();
    if (!serves(current())) return;
    ui.awaited = current().claim;
    handOver(current(), "transfer", { to });
  },
  /** A colleague is asked without the customer's notice (consult), or takes part (conference). */
  invite(colleague, role) {
    const chat = current();
    close();
    if (!serves(chat)) return;
    handOver(chat, "invite", { seat: colleague, role });
    if (role === "consult") act.writeTo(true);
  },
  /** What stands in the field becomes the order's note. */
  order(kind, urgency) {
    const chat = current();
    close();
    if (serves(chat)) seat.command("order", { claim: chat.claim, kind, urgency, text: take() || undefined });
  },
  sound() {
    ui.sound = !ui.sound;
    store("desk.sound", ui.sound ? "1" : "0");
    if (ui.sound) beep();
    update();
  },
  async notify() {
    if (globalThis.Notification) await Notification.requestPermission();
    update();
  },
  async language() {
    await use(language() === "zh" ? "en" : "zh");
  },
  async attach(input) {
    if (mails(current())) return attachToMail(current(), input);
    const file = input.files[0];
    const chat = current();
    input.value = "";
    if (!file || !chat) return;
    const name = visibleName(file.name);
    const most = seat.catalogue.file_bytes_max;
    if (file.size > most) return toast(t("file-big", { name, most: bytesText(most) }));
    const url = new URL("../v1/desk/files", location);
    url.searchParams.set("name", fitting(file.name, NAME_BYTES_MAX).text);
    url.searchParams.set("claim", chat.claim);
    try {
      const headers = { authorization: `Bearer ${seat.token}`, "content-type": mediaType(file) };
      const answer = await fetch(url, { method: "POST", headers, body: file });
      const said = await answer.json();
      if (!answer.ok) throw said;
      seat.command("send", { claim: chat.claim, file: said.file, name: said.name });
    } catch (error) {
      toast(t("file-failed", { name, why: whyText(error.type) }));
    }
  },
  async save(file) {
    const answer = await fetch(new URL(`../v1/desk/files/${file.file}`, location), { headers: { authorization: `Bearer ${seat.token}` } }).catch(() => null);
    if (!answer?.ok) return toast(t("save-failed"));
    const a = document.createElement("a");
    // Octets whatever the sender called them: saved, never opened here.
    a.href = URL.createObjectURL(new Blob([await answer.arrayBuffer()], { type: "application/octet-stream" }));
    a.download = visibleName(file.name);
    a.click();
    setTimeout(() => URL.revokeObjectURL(a.href), 60_000);
  },
  insert(text) {
    close();
    after(() => {
      const field = document.getElementById("field");
      if (!field) return;
      field.focus();
      field.setRangeText(text, field.value === "/" ? 0 : field.selectionStart, field.selectionEnd, "end");
      field.dispatchEvent(new InputEvent("input", { bubbles: true }));
      selectUnfilled(field);
    });
  },
  keepReply() {
    const text = current() && draft(current()).trim();
    close();
    if (text) keepReply(text);
  },
};

/** Sends the picker's note as an internal message, and the command once the note is stored. */
function handOver(chat, type, fields) {
  const [text, claim] = [chat.handover?.trim(), chat.claim];
  chat.handover = "";
  seat.save();
  if (text) seat.command("whisper", { claim, text }, { type, claim, ...fields });
  else seat.command(type, { claim, ...fields });
}

/** @param {string} type A command that closes the chat on screen. @param {object} [fields] */
function finish(type, fields) {
  ui.awaited = current().claim;
  seat.command(type, { claim: ui.awaited, ...fields });
}

/** A message that arrived less than this before a press was not read yet. */
const READ_MS = 1000;
/** @param {import("./desk-drafts.js").Chat} chat Whether the customer wrote again while the agent was reaching for End. */
function hasJustWritten(chat) {
  const said = chat.items.filter((item) => item.kind === "customer" || (item.kind === "agent" && !item.ai));
  const isNew = chat.arrivedAt !== undefined && performance.now() - chat.arrivedAt < READ_MS;
  return isNew && said.at(-1)?.kind === "customer" && said.some((item) => item.kind === "agent");
}

/** @param {import("./desk-drafts.js").Chat} chat It has become the agent's. */
function assigned(chat) {
  const before = current();
  if (chat.claim !== ui.opening && chat.claim !== ui.awaited) return;
  if (chat.claim === ui.opening && before && before !== chat) {
    setDraft(chat, draft(chat) + draft(before));
    setDraft(before, "");
    seat.save();
  }
  if (chat.claim === ui.opening && ui.ahead) setDraft(chat, ui.ahead + draft(chat));
  act.go(chat);
}

/** @param {import("./desk-drafts.js").Chat} chat It went into wrap-up or was released. */
function over(chat) {
  if (chat !== current() || chat.claim !== ui.awaited) return;
  ui.awaited = null;
  if (chat.wrapUntil) act.choose();
  else if (!leftovers(chat).length) act.go(seat.ordered()[0]);
}

/** @param {import("./desk-drafts.js").Chat | null} chat @returns {boolean} Whether messages can be sent in it. */
export const serves = (chat) => Boolean(chat) && !chat.wrapUntil && !chat.ended;
/** @param {import("./desk-drafts.js").Chat} chat @returns {boolean} Whether a consult began without the agent choosing whom to write to. */
export const undecided = (chat) => chat.internal === undefined && inConsult(chat);

/** @param {import("./desk-drafts.js").Chat | null} chat @returns {boolean} Whether its text field holds an e-mail. */
export const mails = (chat) => Boolean(chat?.items.some((item) => item.kind === "mail")) && !chat.internal
  // A chat whose e-mail bounced holds the report, and is still a chat.
  && !chat.items.some((item) => item.kind === "emailing");

export const current = () => ui.active;
export const first = () => [...seat.offers.values()][0];
/** A choice's words: the node's in the language spoken, else ours by its code, else the code. */
export const label = (choice, group) => visibleName(choice[language()] ?? (known(`${group}-${choice.code}`) ? t(`${group}-${choice.code}`) : choice.code));
/** A queue's name in the language spoken, as the policy says it. */
export const queueName = (name) => visibleName(seat.catalogue.queues.find((one) => one.name === name)?.[language()] ?? name);
export const nameOf = (chat) => {
  const name = profileOf(chat).name || callerOf(chat);
  return name ? visibleName(name) : t("customer-n", { contact: chat.contact });
};

export function open(what, offer = first()) {
  Object.assign(ui, { open: what, picked: 0, search: "", awaited: null, opening: null, declining: offer, commands: acts() });
  resetPicker();
  if (what === "canned") loadReplies();
  after(() => ["input[type=text]", ".picked", "input", "button"].map((what) => document.querySelector(`.sheet ${what}`)).find(Boolean)?.focus());
}

export function close() {
  Object.assign(ui, { open: null, choosing: false, details: false });
  after(() => document.getElementById("field")?.focus());
}

/** Everything that can be done now, for the palette. */
export function acts() {
  const chat = current();
  const offer = first();
  const list = seat.all().map((one) => ({ text: t("go-to", { name: nameOf(one) }), run: () => act.go(one) }));
  if (offer) list.push({ text: t("accept"), key: "Enter", run: () => act.accept(offer) }, { text: t("decline"), key: "Esc", run: () => open("decline", offer) });
  if (seat.presence !== "ready") list.push({ text: t("go-ready"), key: "Alt R", run: act.ready });
  for (const choice of seat.catalogue.pause) list.push({ text: `${t("pause")}: ${label(choice, "pause")}`, run: () => act.pause(choice.code) });
  if (serves(chat)) {
    list.push({ text: t("transfer"), key: "Alt T", run: () => open("transfer") }, { text: t("end"), key: "Alt E", run: act.end });
    if (!chat.role) list.push({ text: t("invite-to"), key: "Alt I", run: () => open("invite") });
    list.push({ text: t("canned"), key: "/", run: () => open("canned") });
    if (!advises(chat.role)) list.push({ text: chat.internal ? t("reply") : t("whisper"), key: "Alt N", run: () => act.writeTo(!chat.internal) });
  }
  if (chat && !chat.ended) list.push({ text: t("tag-add"), key: "Alt G", run: act.tag });
  if (chat?.wrapUntil) for (const choice of seat.wrapUps(chat)) list.push({ text: `${t("in-wrap-up")}: ${label(choice, "wrap")}`, run: () => act.wrapUp(choice.code) });
  list.push(
    { text: t("history"), key: "Alt H", run: () => act.history() },
    { text: t("jump"), key: "Alt J", run: act.overdue },
    { text: t("next-chat"), key: "Alt ↓", run: () => act.step(1) },
    { text: t("previous-chat"), key: "Alt ↑", run: () => act.step(-1) },
    { text: t("sound"), run: act.sound },
    { text: t("notify"), run: act.notify },
    { text: t("language"), run: act.language },
    { text: t("help"), key: "F1", run: () => open("help") },
    { text: t("sign-out"), run: act.signOut },
  );
  if (switchAddress()) list.push({ text: t("switch"), run: () => location.assign(switchAddress()) });
  return list;
}

/** @returns {string | false} Why the open dialog has nothing left to act on. It stays open, or its keys would go elsewhere. */
export function outdated() {
  if (ui.open === "decline") return !seat.offers.has(ui.declining?.offer) && t("failure-offer-gone");
  return ["transfer", "invite", "order"].includes(ui.open) && !serves(current()) && t("failure-claim-gone");
}

/** What the open sheet lists: words and what choosing does. */
export function choices() {
  if (outdated()) return [];
  switch (ui.open) {
    case "palette": {
      const wanted = ui.search.toLowerCase();
      return ui.commands.filter((one) => one.text.toLowerCase().includes(wanted)).map((one) => ({ ...one, run: () => (close(), one.run()) }));
    }
    case "pause":
      return seat.catalogue.pause.map((one) => ({ text: label(one, "pause"), run: () => act.pause(one.code) }));
    case "decline":
      return seat.catalogue.decline.map((one) => ({ text: label(one, "decline"), run: () => act.decline(ui.declining, one.code) }));
    case "canned": {
      const list = replies(ui.search);
      if (!ui.search && current() && draft(current()).trim().length > 1) list.push({ text: t("canned-keep"), run: act.keepReply });
      return list;
    }
    case "order":
      return (seat.catalogue.orders ?? []).flatMap((kind) => [
        { text: visibleName(kind), run: () => act.order(kind, "normal") },
        { text: t("order-urgent", { kind: visibleName(kind) }), run: () => act.order(kind, "urgent") },
      ]);
    case "transfer":
      return targets(seat.catalogue.queues);
    case "invite":
      return targets([]);
    case "history":
      return pastContacts();
    case "leave":
      return [{ text: t("leave-stay"), run: close }, { text: t("sign-out"), data: { id: "leave" }, run: act.signOut }];
  }
  return [];
}

// --- Keys. The list is also the help page's.

export const KEYS = [
  ["Enter · Alt Enter", "key-accept"],
  ["Esc", "key-decline"],
  ["Enter · Shift Enter", "key-send"],
  ["Ctrl Enter", "key-send-mail"],
  ["Alt 1–9 · Alt ↓ · Alt ↑", "key-chats"],
  ["Alt J", "key-overdue"],
  ["/ · Alt /", "key-canned"],
  ["Alt G", "tag-add"],
  ["Alt H", "history"],
  ["Ctrl K", "key-palette"],
  ["Alt R", "key-ready"],
  ["Alt P", "key-pause"],
  ["Alt T", "key-transfer"],
  ["Alt I", "invite-to"],
  ["Alt E", "key-end"],
  ["Alt N", "key-internal"],
  ["Alt W, 1–9", "key-wrap"],
  ["F1 · ?", "key-help"],
  ["Esc", "key-close"],
];

const ALT = {
  KeyR: () => act.ready(),
  KeyP: () => open("pause"),
  KeyT: () => serves(current()) && open("transfer"),
  KeyI: () => serves(current()) && !current().role && open("invite"),
  KeyE: () => (current()?.ended ? act.dismiss() : act.end()),
  KeyN: () => act.writeTo(!current()?.internal),
  KeyG: () => current() && act.tag(),
  KeyH: () => act.history(),
  Slash: () => serves(current()) && open("canned"),
  KeyW: () => act.choose(),
  KeyJ: () => act.overdue(),
  ArrowDown: () => act.step(1),
  ArrowUp: () => act.step(-1),
};

/** What a key means now; nothing when it is not ours. */
function meaning(event) {
  const field = event.target.closest?.("textarea, input");
  const writing = Boolean(field?.value);
  const offer = first();
  const settled = offer && performance.now() - offer.seen > OFFER_SETTLES_MS;
  if ((event.ctrlKey || event.metaKey) && event.code === "KeyK") return () => (ui.open === "palette" ? close() : open("palette"));
  if (event.key === "F1") return () => (ui.open === "help" ? close() : open("help"));
  // In an e-mail, Enter begins a new line.
  if (event.key === "Enter" && field?.id === "field" && mails(current()) && !event.altKey && (writing || event.ctrlKey || event.metaKey)) return event.ctrlKey || event.metaKey ? submit : null;
  if (event.ctrlKey || event.metaKey) return null;
  if (ui.open) return inSheet(event, field);
  if (event.altKey) {
    // Held down, it would end the next chat too.
    if (event.code === "KeyE" && event.repeat) return () => {};
    if (event.key === "Enter") return offer && (() => act.accept(offer));
    const digit = event.code.match(/^Digit([1-9])$/)?.[1];
    const chat = digit && seat.all().find((one) => one.number === Number(digit));
    return chat ? () => act.go(chat) : ALT[event.code];
  }
  if (!field && seat.offers.has(ui.opening)) {
    if ([...event.key].length === 1) return () => (ui.ahead += event.key);
    if (event.key === "Backspace") return () => (ui.ahead = ui.ahead.replace(/.$/u, ""));
    if (event.key === "Enter") return () => toast(t("offer-accepting"));
  }
  if (event.key === "Escape" && ui.details && event.target.closest?.(".context")) return close;
  if (event.key === "Escape") return offer && (() => open("decline"));
  if (event.key === "Enter" && !event.shiftKey) {
    if (field?.id === "field" && writing) return submit;
    if (event.target.closest?.("button, a")) return null;
    return settled ? () => act.accept(offer) : field?.id === "field" ? () => {} : null;
  }
  if (writing) return null;
  const chat = current();
  if (event.key === "/" && serves(chat) && (!field || field.id === "field")) return () => open("canned");
  if (field) return null;
  if (event.key === "?") return () => open("help");
  if (/^[1-9]$/.test(event.key) && ui.choosing && chat?.wrapUntil && !event.repeat) {
    const choice = seat.wrapUps(chat)[event.key - 1];
    return choice && (() => act.wrapUp(choice.code));
  }
  // Whoever types words is not choosing a disposition: they go into the field, and so do the digits among them.
  if (ui.choosing && /^\p{L}$/u.test(event.key)) close();
  return null;
}

function inSheet(event, field) {
  const list = choices();
  const pick = (by) => () => {
    ui.picked = (ui.picked + by + list.length) % Math.max(1, list.length);
    update();
    // Where one types, one goes on typing; elsewhere the focus goes with the choice.
    after(() => {
      const picked = document.querySelector(".sheet .picked");
      picked?.scrollIntoView({ block: "nearest" });
      if (!field) picked?.focus();
    });
  };
  if (event.key === "Escape") return leaveTranscript() ?? close;
  if (event.key === "Tab") return wrapFocus(event);
  if (field?.dataset.own !== undefined || leaveTranscript()) return null;
  if (event.key === "ArrowDown") return pick(1);
  if (event.key === "ArrowUp") return pick(-1);
  // A button that was reached with Tab is pressed itself. A search that has found nothing yet stays open.
  if (event.key === "Enter" && event.target.closest?.(".sheet button, .sheet a")) return null;
  if (event.key === "Enter") return list[ui.picked]?.run ?? (field && !outdated() ? () => {} : close);
  const numbered = /^[1-9]$/.test(event.key) && list[event.key - 1];
  return numbered && isNumbered(numbered) ? numbered.run : null;
}

/** Whether a number key chooses this row. Once a search is begun, digits are part of it. */
export const isNumbered = (choice) => ui.open !== "palette" && !ui.search && !choice.isUnnumbered;

/** Keeps Tab inside the open dialog. */
function wrapFocus(event) {
  const stops = [...document.querySelectorAll(".sheet :is(button, input, textarea, select, a, [tabindex]):not(:disabled, [hidden])")];
  const [from, to] = event.shiftKey ? [stops[0], stops.at(-1)] : [stops.at(-1), stops[0]];
  return event.target === from || !stops.includes(event.target) ? () => to?.focus() : null;
}

function onKey(event) {
  if (composing(event) || !seat || event.defaultPrevented) return;
  const does = meaning(event);
  if (!does) return;
  event.preventDefault();
  does();
}

const DOUBLE_CLICK_MS = 300;
/** When an offer vanishes, the chat's buttons move up into its place. For so long, a click on them was meant for the offer. */
const SHIFT_MS = 1000;
let shiftedAt = -SHIFT_MS;
let clicked = { at: -DOUBLE_CLICK_MS, x: 0, y: 0 };
/** @param {MouseEvent} event The second click of a double click would hit whatever the first has put in the button's place. */
function onClick(event) {
  if (!event.target.closest?.("button") || event.target.closest(".keypad")) return;
  // The next offer moves into the place of the last, and some browsers then count clicks anew.
  const isAgain = event.detail > 0 && event.target.closest(".offer") && event.timeStamp - clicked.at < DOUBLE_CLICK_MS && event.clientX === clicked.x && event.clientY === clicked.y;
  if (event.detail > 0 && event.target.closest(".offer")) clicked = { at: event.timeStamp, x: event.clientX, y: event.clientY };
  const hasMoved = event.detail > 0 && event.timeStamp - shiftedAt < SHIFT_MS && event.target.closest(".bar")?.querySelector("#end");
  if (event.detail < 2 && !isAgain && !hasMoved) return;
  event.preventDefault();
  event.stopPropagation();
}

/** @returns {string} The text of the field, which is emptied. */
function take() {
  const field = document.getElementById("field");
  const text = field.value.trim();
  field.value = "";
  wrote(field);
  return text;
}

/** Sends the field to whom it is for. What cannot be sent stays in it. */
export function submit() {
  const chat = current();
  if (seat.offers.has(ui.opening)) return toast(t("offer-accepting"));
  if (!serves(chat)) return toast(t("failure-not-open"));
  if (undecided(chat)) return toast(t("choose-reader"));
  if (ui.opening || ui.strayed) {
    Object.assign(ui, { opening: null, strayed: false });
    return toast(t("accept-failed-check", { name: nameOf(chat) }));
  }
  const field = document.getElementById("field");
  const variable = !chat.internal && ui.warned !== field.value && selectUnfilled(field);
  if (variable) {
    ui.warned = field.value;
    field.focus();
    return toast(t("canned-unfilled", { variable: visibleName(variable) }));
  }
  ui.warned = null;
  if (mails(chat)) return sendMail(chat);
  if (!chat.internal && cannotRead(chat)) return toast(t("caller-cannot-read"));
  const text = take();
  if (!chat.internal) act.send(text);
  else if (text) seat.command("whisper", { claim: chat.claim, text });
}

let typed = -TYPING_EVERY_MS;
export function wrote(field) {
  const chat = current();
  if (!chat) return;
  setDraft(chat, field.value);
  seat.save();
  Object.assign(ui, { awaited: null, choosing: false });
  if (field.value && serves(chat) && !chat.internal && !undecided(chat) && performance.now() - typed > TYPING_EVERY_MS) {
    typed = performance.now();
    seat.typing(chat.claim);
  }
  update();
}

// --- What asks for attention.

let audio;
function beep(high = true) {
  if (!ui.sound) return;
  try {
    audio ??= new AudioContext();
    const tone = audio.createOscillator();
    const gain = audio.createGain();
    tone.frequency.value = high ? 880 : 587;
    gain.gain.setValueAtTime(0.08, audio.currentTime);
    gain.gain.exponentialRampToValueAtTime(0.0001, audio.currentTime + 0.35);
    tone.connect(gain).connect(audio.destination);
    tone.start();
    tone.stop(audio.currentTime + 0.4);
  } catch {
    // No sound device: the page shows all that it would say.
  }
}

function alertAgent(kind, chat) {
  const looking = document.visibilityState === "visible" && (kind === "offer" || chat === ui.active);
  if (chat && looking) chat.unread = 0;
  if (!looking || kind === "offer") beep(kind === "offer");
  // Never a customer's words in a notice: it shows on locked screens.
  if (!looking && globalThis.Notification?.permission === "granted") new Notification(t(`notice-${kind}`), { tag: `tidegate-${kind}` });
}

export function toast(text) {
  const one = { text, id: performance.now() };
  ui.toasts = [...ui.toasts.slice(-3), one];
  setTimeout(() => {
    ui.toasts = ui.toasts.filter((other) => other !== one);
    update();
  }, 6_000);
  update();
}

// --- Drawing.

let drawing = null;
/** Draws at once, so that the next key already finds the new screen. */
const after = (what) => (draw(), what());

export function update() {
  // A hidden page gets no frames, and its title must still call: whichever comes first draws, once.
  drawing ??= { frame: requestAnimationFrame(draw), timer: setTimeout(draw, 200) };
}

function draw() {
  cancelAnimationFrame(drawing?.frame);
  clearTimeout(drawing?.timer);
  drawing = null;
  if (ui.leaving?.done) leave();
  if (!seat) return;
  // A link that is refused says why; any other token has ended, and the agent signs in again.
  if (seat.link.state === "refused" && !ui.leaving && (seat.restored || !seat.isLink)) {
    seat = null;
    return toSignIn(true);
  }
  // With nothing on screen a chat is shown, but it does not take the focus.
  ui.active ??= seat.ordered()[0] ?? null;
  if (ui.active && document.visibilityState === "visible") ui.active.unread = 0;
  seat.tidy(ui.active);
  if (seat.restored) saveContext();
  followCalls();
  const log = document.querySelector(".log");
  const low = !log || log.scrollHeight - log.scrollTop - log.clientHeight < 80;
  render(html`<${Desk} />`, document.getElementById("page"));
  if (low) scrollDown();
  const waits = seat.offers.size + [...seat.chats.values()].filter((chat) => chat.unread).length;
  document.title = waits ? `(${waits}) ${t("title")}` : t("title");
}

function scrollDown() {
  const log = document.querySelector(".log");
  if (log) log.scrollTop = log.scrollHeight;
}

// --- In and out.

/** @param {string} token @param {boolean} [isLink] Whether the agent has just opened it as a link. */
export function signIn(token, isLink = false) {
  seat?.link.stop();
  seat = new Seat(token, {
    change: update,
    alert: alertAgent,
    rescinded: (why) => {
      if (why !== "declined") shiftedAt = performance.now();
      if (known(`rescinded-${why}`)) toast(t(`rescinded-${why}`));
    },
    assigned,
    over,
    restored: () => {
      ui.active = restoreContext() ?? null;
      loadReplies();
    },
    refused: (entry, problem) => {
      Object.assign(ui, { awaited: null, opening: null, strayed: ui.strayed || Boolean(ui.opening) });
      toast(t("failed", { why: whyText(problem.type) }));
    },
  });
  Object.assign(ui, { active: null, awaited: null, opening: null, choosing: false, open: null });
  seat.isLink = isLink;
  seat.link.start();
  update();
}

function leave() {
  if (!seat) return;
  seat.link.stop();
  seat = null;
  render(null, document.getElementById("page"));
  endSession();
}

async function use(to) {
  await speak("desk", to);
  chosen(to);
  update();
}

const { token, isLink } = firstToken();
if (token) {
  await use(firstLanguage());
  addEventListener("keydown", onKey);
  addEventListener("click", onClick, true);
  setInterval(() => seat && update(), 500);
  signIn(token, isLink);
  // The socket keeps its token until that expires, and then resumes with the newest.
  renewToken(token, (next) => seat && (seat.token = next));
} else toSignIn();
