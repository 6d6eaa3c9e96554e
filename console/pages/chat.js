// A customer's page: comes back after any cut, loses and repeats nothing.
//
// What was written stays in the browser's storage until the node has answered for it, under an id by which it counts once. What
// the node tells has numbers without gaps; a new connection goes on from the newest.

import { html, render } from "./htm-preact.js";
import { Link } from "./link.js";
import { bytesText, charactersLeft, composing, fitting, freshId, limited, NAME_BYTES_MAX, spoken, visible, visibleName, waitWords } from "./text.js";
import { chosen, clockText, dueText, firstLanguage, known, language, openingText, speak, store, stored, t, whyText } from "./words.js";

const asked = new URLSearchParams(location.search);
const inbox = asked.get("inbox") ?? "shop";
const embed = asked.has("embed") && parent !== window ? await import("./chat-embed.js") : null;
/** What the site says: through the widget, or a signed identity as `#identity=JWT`. Browsers send a fragment to nobody. */
const site = embed?.site ?? { identity: new URLSearchParams(location.hash.slice(1)).get("identity") };
const account = site.identity ? await import("./chat-identity.js") : null;
// Two customers may share a browser: what one left unsent must not go out as the other's.
const keyOf = (identity) => (identity ? `chat.${inbox}.as.${account?.subject(identity)}` : `chat.${inbox}`);
const mine = keyOf(account && site.identity);
addEventListener("hashchange", () => location.reload());

const api = (path) => new URL(`../v1/web/${path}`, location);
/** Of so many attempts in a row, one takes events and posts. */
const OTHER_PATH_EVERY = 3;
const TYPING_EVERY_MS = 2_000;
const TYPING_SHOWN_MS = 5_000;
/** Items in the page; a button brings earlier ones. */
const ITEMS_SHOWN = 300;
const HOURS_EVERY_MS = 60_000;
const STAFF_EVERY_MS = 15_000;

const state = {
  items: [],
  n: 0,
  outbox: [],
  standing: null,
  facts: {},
  elder: (asked.get("elder") ?? stored("elder")) === "1",
  shown: ITEMS_SHOWN,
};

// --- What is to be sent.

function keep(entry) {
  store(`${mine}.out.${entry.order}.${entry.id}`, entry.done ? null : JSON.stringify(entry));
}

function recall() {
  const prefix = `tidegate.${mine}.out.`;
  try {
    const keys = Object.keys(localStorage).filter((key) => key.startsWith(prefix));
    state.outbox = keys.map((key) => JSON.parse(localStorage.getItem(key))).sort((a, b) => a.order - b.order);
  } catch {
    state.outbox = [];
  }
  for (const entry of state.outbox) entry.sent = false;
}

function say(path, body = {}) {
  const order = Math.max(0, ...state.outbox.map((entry) => entry.order)) + 1;
  const entry = { id: freshId(), order, path, body };
  state.outbox.push(entry);
  keep(entry);
  flush();
  update();
}

/** Sends a message. A class or a queue is asked for before a contact's first one. */
function tell(body) {
  if ((asks().class || site.queue) && ["none", "ended"].includes(stage())) say("begin", asks());
  say("message", body);
}

/** Sends what was not sent on this connection, in order. */
function flush() {
  if (state.polling) return void post();
  if (link.state !== "live") return;
  for (const entry of state.outbox) {
    if (!entry.sent && !entry.failed) {
      entry.sent = link.send({ type: entry.path, client_msg_id: entry.id, ...entry.body });
      entry.unsure = true;
    }
    if (entry.path === "begin") break;
  }
}

/** Lets go what waits behind a request for a queue. If that was refused, a message would open a contact in another queue. */
function begun() {
  const entry = state.outbox.find((one) => one.path === "begin");
  if (!entry?.done || entry.n > state.n) return;
  state.outbox = state.outbox.filter((one) => one !== entry);
  if (state.items.find((one) => one.n === entry.n)?.exit === "refused") {
    for (const held of state.outbox.filter((one) => one.order > entry.order)) refuse(held.id, { type: "refused-by-rule" });
  }
  keep(entry);
  flush();
}

const bearer = (type = "application/json") => ({ authorization: `Bearer ${state.token}`, "content-type": type });
const get = (url) => fetch(url, { headers: bearer() }).then((got) => got.json()).catch(() => ({}));
const PATHS = { message: "messages" };
let posting = false;
async function post() {
  if (posting) return;
  posting = true;
  for (let entry; state.polling && (entry = state.outbox.find((one) => !one.failed && !one.shown)); ) {
    try {
      const body = JSON.stringify({ client_msg_id: entry.id, ...entry.body });
      const answer = await fetch(api(PATHS[entry.path] ?? entry.path), { method: "POST", headers: bearer(), body });
      const said = await answer.json();
      if (answer.ok) settle(said);
      else if (answer.status === 429 || answer.status >= 500) await pause(said.retry_after_ms ?? 1_000);
      else refuse(entry.id, said);
    } catch {
      break;
    }
  }
  posting = false;
}
const pause = (ms) => new Promise((done) => setTimeout(done, ms));

function settle(ack) {
  const entry = state.outbox.find((one) => one.id === ack.client_msg_id);
  if (!entry) return;
  Object.assign(entry, { done: true, n: ack.n });
  if (entry.path === "begin") return begun(), update();
  keep(entry);
  // Shown from here until its item comes.
  entry.shown = entry.path !== "message" || !ack.n || ack.n <= state.n;
  state.outbox = state.outbox.filter((one) => !one.done || !one.shown);
  update();
}

function refuse(id, problem) {
  const entry = state.outbox.find((one) => one.id === id);
  if (!entry) return;
  if (entry.path === "message") {
    entry.failed = problem.type ?? "other";
  } else {
    // Already open, or gone already: what was wanted is so.
    entry.done = true;
    state.outbox = state.outbox.filter((one) => one !== entry);
  }
  keep(entry);
  embed?.refused(entry, problem);
  if (entry.path === "begin") flush();
  update();
}

// --- What is heard.

async function session() {
  const { identity, name } = site;
  const visitor = stored(`${keyOf()}.visitor`) ?? undefined;
  const body = JSON.stringify(account ? { inbox, name, identity, ...account.wanted(page, visitor) } : { inbox, name, visitor });
  const answer = await fetch(api("sessions"), { method: "POST", headers: { "content-type": "application/json" }, body });
  if ([429, 503].includes(answer.status)) throw { state: "busy", after: answer.headers.get("retry-after") * 1000 };
  if (!answer.ok) throw { final: answer.status < 500 };
  const said = await answer.json();
  if (said.visitor) store(`${mine}.visitor`, said.visitor);
  account?.signedIn(page, said);
  // The visitor has signed in elsewhere, or has a newer chat: nothing of this one may stay on the page.
  if (state.n && state.conversation !== said.conversation) return location.reload(), new Promise(() => {});
  state.conversation = said.conversation;
  state.token = said.token;
  state.tokenUntil = performance.now() + said.expires_in_s * 800;
}

let tries = 0;
async function hello() {
  if (site.idle) return;
  if (!state.token || performance.now() > state.tokenUntil) await session();
  for (const entry of state.outbox) entry.sent = false;
  tries += 1;
  if (tries % OTHER_PATH_EVERY === 0) return void listen();
  return { type: "hello", token: state.token, after: state.n };
}

/** The other path: server-sent events down, posts up. */
function listen() {
  const url = api("events");
  url.search = new URLSearchParams({ token: state.token, after: state.n });
  const events = new EventSource(url);
  const take = (event) => frame(JSON.parse(event.data));
  events.onopen = () => {
    state.polling = true;
    link.live();
    flush();
    hours();
    offerCall();
  };
  events.addEventListener("item", take);
  events.addEventListener("frame", take);
  const over = () => {
    events.close();
    state.polling = false;
    link.again();
  };
  events.onerror = over;
  events.addEventListener("close", over);
}

function frame(said) {
  switch (said.type) {
    case "welcome":
      tries = 0;
      link.live();
      flush();
      hours();
      offerCall();
      break;
    case "item":
      return item(said);
    case "ack":
      return settle(said);
    case "standing":
      state.standing = said;
      break;
    case "typing":
      state.typing = performance.now();
      setTimeout(update, TYPING_SHOWN_MS + 50);
      break;
    case "busy":
      setTimeout(() => {
        for (const entry of state.outbox) entry.sent = false;
        flush();
      }, said.retry_after_ms);
      break;
    case "error":
      if (/resume-ahead/.test(said.problem.type)) Object.assign(state, { items: [], n: 0 });
      // The inbox may be gone: asking for a new session settles that.
      if (/-inbox|-token/.test(said.problem.type)) state.token = null;
      refuse(said.client_msg_id, said.problem);
  }
  update();
}

function item(said) {
  if (said.n <= state.n) return;
  state.n = said.n;
  state.items.push(said);
  begun();
  if (["agent", "ai"].includes(said.kind)) state.typing = 0;
  if (said.kind === "customer") {
    // Ours, most likely: its acknowledgement comes later, or was lost.
    const same = (one) => one.path === "message" && !one.shown && (one.n === said.n || (one.unsure && same_body(one.body, said)));
    const entry = state.outbox.find(same);
    if (entry) entry.shown = true;
    state.outbox = state.outbox.filter((one) => !one.done || !one.shown);
  }
  if (["assigned", "ended", "transferred", "began"].includes(said.kind)) state.standing = null;
  if (said.kind === "survey") import("./chat-embed-survey.js").then((forms) => ((state.forms = forms), update()));
  if (["queued", "ended"].includes(said.kind)) hours();
  update();
}

const caller = { url: api("call"), headers: bearer, update, note };
/** Shows the call button, if the inbox has a line. */
async function offerCall() {
  state.mayCall = (await get(caller.url)).available;
  update();
}

/** Most visitors never call, so the softphone is loaded only now. */
async function startCall() {
  state.calls = await import("./chat-call.js");
  state.calls.call(caller);
}

/** Asks about the queue of the open contact, or else that of a new one. */
function about(path) {
  const queue = state.items.findLast((one) => ["queued", "ended"].includes(one.kind))?.queue || site.queue;
  return get(api(queue ? `${path}?queue=${encodeURIComponent(queue)}` : path));
}

let staffTimer;
/** Asks whether an agent is online, and again for as long as none is or the customer waits. */
async function staff() {
  state.nobody = (await about("availability")).staffed === false;
  clearTimeout(staffTimer);
  if (state.nobody || stage() === "waiting") staffTimer = setTimeout(staff, STAFF_EVERY_MS);
  update();
}

let hoursTimer;
/** Asks whether we are closed: once for a burst of items, and again and again while we are. @param {number} [after] Milliseconds. */
function hours(after = 50) {
  clearTimeout(hoursTimer);
  hoursTimer = setTimeout(async () => {
    staff();
    const answer = await about("hours");
    state.closed = answer.open === false && answer;
    if (state.closed) hours(Math.min(HOURS_EVERY_MS, (answer.opens_at ?? Infinity) - answer.at));
    update();
  }, after);
}

/** Whether the last contact was refused and the next would be, too. Sending is then off, and the text stays in the field. */
const turnedAway = () => state.closed && !state.closed.takes_messages && stage() === "ended" && state.items.findLast((one) => one.kind === "ended").reason === "closed";

const same_body = (body, said) => (body.file ? body.file === said.file?.file : body.text === said.text);

/** Elders are a class of their own where the inbox names one. */
const asks = () => ({ class: (state.elder && state.facts.elder_class) || undefined, queue: site.queue });

/** Where the contact stands: none, bot, waiting, serving, ended. */
function stage() {
  const stages = { began: "bot", queued: "waiting", assigned: "serving", transferred: "waiting", ended: "ended" };
  if (state.outbox.some((one) => one.path === "begin")) return "waiting";
  return stages[state.items.findLast((one) => stages[one.kind])?.kind] ?? "none";
}
async function attach(input) {
  const file = input.files[0];
  input.value = "";
  if (!file) return;
  const name = visibleName(file.name);
  if (file.size > state.facts.file_bytes_max) {
    return note(t("file-big", { name, most: bytesText(state.facts.file_bytes_max) }));
  }
  if (link.state !== "live") return note(t("file-offline"));
  note(t("uploading", { name }));
  try {
    const url = api("files");
    url.searchParams.set("name", fitting(file.name, NAME_BYTES_MAX).text);
    const answer = await fetch(url, { method: "POST", headers: bearer(file.type || "application/octet-stream"), body: file });
    const said = await answer.json();
    if (!answer.ok) throw said;
    note(null);
    tell({ file: said.file, name: said.name });
  } catch (error) {
    note(t("file-failed", { name, why: whyText(error.type) }));
  }
}

async function save(file) {
  const answer = await fetch(api(`files/${file.file}`), { headers: bearer() });
  if (!answer.ok) return note(whyText());
  const a = document.createElement("a");
  // Octets whatever the sender called them: saved, never opened here.
  a.href = URL.createObjectURL(new Blob([await answer.arrayBuffer()], { type: "application/octet-stream" }));
  a.download = visibleName(file.name);
  a.click();
  setTimeout(() => URL.revokeObjectURL(a.href), 60_000);
}

// --- What is shown.

let noting;
function note(text) {
  state.note = text;
  clearTimeout(noting);
  noting = setTimeout(() => ((state.note = null), update()), 8_000);
  update();
}

function Message({ said, own, status, onRetry }) {
  const ai = said.kind === "ai" || said.ai;
  return html`<li class=${own ? "own" : ai ? "ai" : "other"} data-n=${said.n} data-kind=${said.kind}>
    <span class="who">${own ? t("you") : ai ? t("ai") : t("agent")}${said.at && html` <time>${clockText(said.at)}</time>`}</span>
    ${said.erased
      ? html`<p class="erased">${t("erased")}</p>`
      : said.file
      ? html`<button class="file" onClick=${() => save(said.file)}><bdi>${visibleName(said.file.name)}</bdi>
          <small>${bytesText(said.file.bytes)} · ${t("save")}</small></button>`
      : html`<p><bdi>${visible(spoken(said))}</bdi></p>`}
    ${status && html`<small class="status">${status} ${onRetry && html`<button class="plain" onClick=${onRetry}>${t("retry")}</button>`}</small>`}
  </li>`;
}

function eventText(said) {
  if (said.kind === "began") return t("began", { at: clockText(said.at) });
  if (said.exit === "refused") return t(said.reason === "closed" ? "ended-closed" : said.reason === "queue full" ? "ended-full" : "ended-refused");
  if (said.kind === "ended") return t(said.exit === "served" ? "ended-served" : /left|abandoned/.test(said.exit) ? "ended-left" : "ended-other");
  if (said.kind === "call") return t(`call-${said.event}`);
  if (said.offers) return t(`offer-${said.offers.at(-1)}`);
  if (said.kind === "order_made") return t("order-made", { due: dueText(said.due) });
  if (said.kind === "assigned" && said.ai) return t("assigned-ai");
  return known(said.kind) ? t(said.kind) : null;
}

function Item({ said }) {
  if (said.kind === "answer") return null;
  if (said.kind === "survey") return state.forms?.survey(said, state.items, say);
  if (["customer", "agent", "ai"].includes(said.kind)) return html`<${Message} said=${said} own=${said.kind === "customer"} />`;
  // Waking queues a conversation again, which is no news unless somebody else takes it.
  const last = ["queued", "assigned"].includes(said.kind) && state.items.findLast((one) => one.n < said.n && ["began", "assigned", "transferred"].includes(one.kind));
  if (last?.kind === "assigned" && !last.ai && (said.kind === "queued" || said.seat === last.seat)) return null;
  return html`<li class="event" data-n=${said.n} data-kind=${said.kind}>${eventText(said)}</li>`;
}

function Pending({ entry }) {
  const again = () => {
    // A refused id stays refused: what is sent again is a new message.
    entry.done = true;
    keep(entry);
    state.outbox = state.outbox.filter((one) => one !== entry);
    tell(entry.body);
  };
  const status = entry.failed ? t("failed", { why: whyText(entry.failed) }) : entry.sent ? t("sending") : t("pending");
  const said = { kind: "customer", text: entry.body.text ?? entry.body.name };
  return html`<${Message} said=${said} own status=${status} onRetry=${entry.failed && again} />`;
}

/** The inbox's display name, if it has one, and its title. @returns {string} */
function heading() {
  const [name, title] = [state.facts.name?.[language()], state.facts.title?.[language()]];
  return [name !== inbox && name, title ?? t("title")].filter(Boolean).map((text) => visibleName(text)).join(" · ");
}

function Page() {
  const at = stage();
  const open = ["bot", "waiting", "serving"].includes(at);
  const typing = state.typing > 0 && performance.now() - state.typing < TYPING_SHOWN_MS;
  const bilingual = ["en", "zh"].every((one) => state.facts.languages?.includes(one) ?? true);
  const greeting = state.facts.greeting?.[language()];
  const link_state = link.state === "live" && state.polling ? "polling" : link.state;
  const pending = state.outbox.filter((one) => one.path === "message" && !one.shown);
  const human = !turnedAway() && (!open || at === "bot" || withMachine());
  const later = state.items.findLast((one) => ["began", "callback_asked"].includes(one.kind))?.kind === "callback_asked";
  const items = state.items.slice(-state.shown);
  // A refusal is logged before the message that it answers.
  for (let i = items.length - 2; i >= 0; i--) {
    if (items[i].exit === "refused" && items[i + 1].kind === "customer" && items[i + 1].at === items[i].at) items.splice(i, 2, items[i + 1], items[i]);
  }
  const { closed } = state;
  const first = state.elder || state.facts.human_first;
  const human_button = human && html`<button class="human" onClick=${call}>${t("human")}</button>`;
  return html`<main class=${state.elder ? "elder" : ""} data-stage=${at} data-link=${link_state} data-n=${state.n}>
    ${first && human_button}
    <header>
      <h1><bdi>${heading()}</bdi></h1>
      ${state.calls?.buttons(caller) ?? (state.mayCall && html`<button class="plain" id="call" onClick=${startCall}>${t("call")}</button>`)}
      ${state.facts.elder_mode !== false && html`<button class="plain" id="elder" aria-pressed=${state.elder} onClick=${elder}>${state.elder ? t("elder-off") : t("elder")}</button>`}
      ${bilingual && html`<button class="plain" id="language" onClick=${() => speakNow(language() === "zh" ? "en" : "zh")}>${t("language")}</button>`}
      ${open && html`<button class="plain" id="leave" onClick=${() => ((state.leaving = true), update())}>${t("leave")}</button>`}
      ${embed?.closeButton()}
    </header>
    ${account?.switcher(page)}
    <div class="link" data-state=${link_state} role="status">${t(`state-${link_state}`)}</div>
    ${closed && at !== "serving" && html`<section class="closed" role="status">
      <strong>${closed.opens_at ? t("closed-until", { time: openingText(closed.opens_at) }) : t("closed")}</strong>
      <span>${t(closed.takes_messages ? "closed-leave-message" : "closed-come-back")}</span>
      ${embed?.byEmail()}
    </section>`}
    ${state.nobody && !closed && at !== "serving" && html`<section class="closed nobody" role="status">${t("nobody")}${embed?.byEmail()}</section>`}
    ${at === "waiting" && html`<section class="standing" aria-live="polite">
      <strong>${state.standing ? t("waiting-position", { position: state.standing.position, waiting: state.standing.waiting }) : t("waiting")}</strong>
      <span>${!closed && t(...waitWords(state.standing?.wait_ms))}</span><small>${t("wait-kept")}</small>
      ${later || html`<button class="plain" id="later" onClick=${() => say("call_back", {})}>${t("answer-later")}</button>`}
    </section>`}
    <ol aria-live="polite" aria-label=${t("log")} tabindex="0">
      ${state.items.length > state.shown && html`<li class="event"><button class="plain" onClick=${() => ((state.shown += ITEMS_SHOWN), update())}>↑</button></li>`}
      <li class="event greeting">${greeting ? visible(greeting) : t("greeting")}</li>
      ${items.map((said) => html`<${Item} key=${said.n} said=${said} />`)}
      ${pending.map((entry) => html`<${Pending} key=${entry.id} entry=${entry} />`)}
      ${typing && html`<li class="event typing"><i></i><i></i><i></i> ${t("agent")} ${t("typing")}</li>`}
      ${at === "ended" && !turnedAway() && html`<li class="event">${t("again")}</li>`}
    </ol>
    ${state.leaving && html`<div class="sure" role="alertdialog" aria-label=${t("leave-sure")}><b>${t("leave-sure")}</b>
      <button onClick=${() => ((state.leaving = false), say("leave"))}>${t("yes")}</button>
      <button class="plain" onClick=${() => ((state.leaving = false), update())}>${t("no")}</button></div>`}
    ${state.note && html`<div class="note" role="alert">${state.note}</div>`}
    ${embed?.form() ?? html`<form onSubmit=${(event) => event.preventDefault()}>
      ${!first && human_button}
      ${state.facts.file_bytes_max > 0 && html`<label class="attach" title=${t("attach")}>＋<input type="file" aria-label=${t("attach")} onChange=${(event) => attach(event.target)} /></label>`}
      <textarea id="field" ref=${bind} rows="1" placeholder=${t("placeholder")} aria-label=${t("field")} onKeyDown=${key} onInput=${input}></textarea>
      <button id="send" disabled=${turnedAway()} onClick=${submit}>${t("send")}</button>
      ${state.left < 200 && html`<small class="left">${t("left", { count: state.left })}</small>`}
    </form>`}
  </main>`;
}

function bind(field) {
  if (!field || field.bound) return;
  field.bound = true;
  field.value = stored(`${mine}.draft`) ?? "";
  limited(field, (kept) => note(t("cut", kept)));
}

let typed = -TYPING_EVERY_MS;
function input(event) {
  const field = event.target;
  field.style.height = "auto";
  field.style.height = `${Math.min(field.scrollHeight, 160)}px`;
  state.left = charactersLeft(field.value);
  store(`${mine}.draft`, field.value || null);
  if (stage() === "serving" && field.value && performance.now() - typed > TYPING_EVERY_MS) {
    typed = performance.now();
    if (state.polling) fetch(api("typing"), { method: "POST", headers: bearer(), body: "{}" }).catch(() => {});
    else link.send({ type: "typing" });
  }
  update();
}

function key(event) {
  if (event.key !== "Enter" || event.shiftKey || composing(event)) return;
  event.preventDefault();
  submit();
}

function submit() {
  const field = document.getElementById("field");
  const text = field.value.trim();
  field.focus();
  if (!text || turnedAway()) return;
  field.value = "";
  store(`${mine}.draft`, null);
  field.style.height = "auto";
  state.left = undefined;
  tell({ text });
  // A message that a peak plan asked for is answered later: the customer need not stay.
  const last = state.items.findLast((one) => ["queued", "peak_offer", "callback_asked"].includes(one.kind));
  if (stage() === "waiting" && last?.offers?.includes("message")) say("call_back", {});
}

/** Whether an AI agent has the customer: it is asked for a person in words. */
const withMachine = () => stage() === "serving" && state.items.findLast((one) => one.kind === "assigned")?.ai;

const call = () => (withMachine() ? say("message", { text: t("ask-human") }) : say(stage() === "bot" ? "request_agent" : "begin", asks()));

function elder() {
  state.elder = !state.elder;
  store("elder", state.elder ? "1" : "0");
  // A machine that has one hands over.
  if (asks().class && (withMachine() || stage() === "bot")) call();
  update();
}

async function speakNow(to) {
  await speak("chat", to);
  chosen(to);
  document.title = heading();
  update();
}

let drawing = null;
function update() {
  // A hidden page gets no frames: whichever comes first draws, once.
  drawing ??= { frame: requestAnimationFrame(draw), timer: setTimeout(draw, 200) };
}

function draw() {
  cancelAnimationFrame(drawing?.frame);
  clearTimeout(drawing?.timer);
  drawing = null;
  const log = document.querySelector("ol");
  const low = !log || log.scrollHeight - log.scrollTop - log.clientHeight < 60;
  render(html`<${Page} />`, document.getElementById("page"));
  if (low) document.querySelector("ol").scrollTop = 1e9;
  told();
  embed?.drawn();
}

function told() {
  if (document.hidden || site.hidden || link.state !== "live" || state.told === state.n) return;
  if (!state.polling) link.send({ type: "ack", n: state.n });
  else embed?.seen();
  account?.read(page);
  state.told = state.n;
}

async function facts() {
  try {
    const url = api("inbox");
    url.searchParams.set("inbox", inbox);
    const answer = await fetch(url);
    if (answer.ok) state.facts = await answer.json();
  } catch {
    // Without them the page has its own words.
  }
  if (state.facts.elder_mode === false) state.elder = false;
}

const link = new Link("../v1/web/ws", {
  hello,
  frame,
  change: update,
  closed: (event) => {
    if (event.code === 1008) state.token = null;
  },
});
const page = { state, mine, link, api, bearer, keyOf, session, stage, say, tell, hours, update, recall, account, get };
recall();
await facts();
await speakNow(firstLanguage(state.facts.languages));
embed?.attach(page);
link.start();
