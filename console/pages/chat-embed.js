// The chat inside the widget: the frame's side of widget.js. The page loads it only there.
//
// Importing it waits for the site's settings. `site` is what chat.js reads of them; `attach` gives this module the page.

/// <reference path="../types.d.ts" />
import { Details } from "./chat-embed-form.js";
import { html } from "./htm-preact.js";
import { composing, fitting, freshId } from "./text.js";
import { language, store, stored, t } from "./words.js";

/** @typedef {{ name?: unknown, email?: unknown, identity?: string, attributes?: Record<string, unknown> }} Visitor */
/** @typedef {{ open: boolean, visitor: Visitor, queue?: string }} SiteState */
/** @typedef {{ color: string, ink: string, theme?: string, preChat?: string, sound?: string }} Settings */
/**
 * @typedef {object} Page
 * @property {{ items: { n: number, kind: string, text?: string }[], n: number, outbox: { failed?: string }[],
 *   closed?: false | { takes_messages: boolean }, token?: string, facts: { email_replies?: boolean } }} state
 * @property {string} mine The prefix of this customer's storage keys.
 * @property {{ state: string, start(): void }} link
 * @property {(path: string) => URL} api
 * @property {() => Record<string, string>} bearer
 * @property {(identity?: string) => string} keyOf
 * @property {() => Promise<void>} session
 * @property {() => string} stage
 * @property {(path: string, body: object) => void} say
 * @property {(body: object) => void} tell
 * @property {() => void} hours
 * @property {typeof import("./chat-identity.js") | null} account
 * @property {() => void} update
 */

const RETRY_MS = 2_000;
const RING_LATE_MS = 5_000;
const ATTRIBUTES_MAX = 16;
const FIELDS = /** @type {const} */ (["name", "email"]);
/** The site names itself. The browser has checked it against the inbox's origins, and delivers messages only if it is true. */
const siteOrigin = new URLSearchParams(location.search).get("embed") ?? "";

/** `idle`: no session is wanted yet. `hidden`: the widget is closed. */
export const site = {
  idle: true,
  hidden: true,
  identity: /** @type {string | undefined} */ (undefined),
  name: /** @type {string | undefined} */ (undefined),
  queue: /** @type {string | undefined} */ (undefined),
};
/** @type {Page | undefined} */
let page;
/** @type {Visitor} */
let visitor = {};
let wantsFocus = false;

/** @param {string} type @param {object} [fields] */
const post = (type, fields) => parent.postMessage({ type, ...fields }, siteOrigin);

/** Stands in for the frame's own storage, which may be blocked: a copy of what the site stores for us. */
const storage = Object.create({
  /** @param {string} key */
  getItem: (key) => storage[key] ?? null,
  /** @param {string} key @param {string | null} value */
  setItem(key, value) {
    if (storage.getItem(key) !== value) post("store", { key, value });
    copy(key, value);
  },
  /** @param {string} key */
  removeItem: (key) => storage.setItem(key, null),
});
Object.defineProperty(window, "localStorage", { value: storage });

/** @param {string} key @param {string | null} value */
function copy(key, value) {
  if (value === null) delete storage[key];
  else storage[key] = value;
}

/** @param {SiteState} next */
function follow(next) {
  // Another customer has another conversation: nothing of this one may stay on the page.
  if (page && page.keyOf(next.visitor.identity) !== page.mine) return location.reload();
  const [{ identity, queue }, before] = [site, JSON.stringify([site, visitor])];
  visitor = next.visitor;
  document.documentElement.dataset.open = `${next.open}`;
  Object.assign(site, { hidden: !next.open, identity: visitor.identity, queue: next.queue || undefined });
  if (!page || before === JSON.stringify([site, visitor])) return;
  if (page.link.state === "refused" && identity !== site.identity) page.link.start();
  if (page.state.token && queue !== site.queue) page.hours();
  page.update();
}

const styled = new Promise((done) => {
  const sheet = { rel: "stylesheet", href: "../console/chat-embed.css", onload: done, onerror: done };
  document.head.append(Object.assign(document.createElement("link"), sheet));
});
/** @type {Settings} */
const settings = await new Promise((done) => {
  addEventListener("message", ({ origin, source, data }) => {
    if (origin !== siteOrigin || source !== parent) return;
    if (data.type === "init") done(data), Object.assign(storage, data.saved);
    if (data.type === "init" || data.type === "state") return void follow(data);
    if (data.type === "store") copy(data.key, data.value);
    if (data.type === "focus") wantsFocus = true;
    // Reacting to a removal could undo it, and two tabs would never agree.
    if (data.value !== null) page?.update();
  });
  post("hello");
});
document.documentElement.dataset.theme = settings.theme ?? "auto";
document.documentElement.style.setProperty("--brand", settings.color);
document.documentElement.style.setProperty("--brand-ink", settings.ink);
await styled;

/** @param {Page} given */
export function attach(given) {
  page = given;
  if (page.keyOf(site.identity) !== page.mine) return location.reload();
  addEventListener("keydown", (event) => event.key === "Escape" && !composing(event) && post("close"));
  document.addEventListener("visibilitychange", given.update);
}

/**
 * A queue that the inbox does not allow is the site's mistake: it hears of it, and the visitor gets the inbox's own queue.
 * @param {{ path: string, body: { queue?: string } }} entry @param {{ status?: number }} problem
 */
export function refused({ path, body }, { status }) {
  if (!body.queue || status !== 403) return;
  post("error", { detail: "queue" });
  page?.say(path, { ...body, queue: undefined });
}

/** Text within the node's limits, so that a long value costs its end and not the whole profile. @param {unknown} value */
const clean = (value, bytes = 64) => fitting(String(value ?? "").replace(/\p{Cc}/gu, " ").trim(), bytes).text;

/** What the site says of the visitor, and otherwise what they typed. @param {Page} page */
function profile({ mine }) {
  const attributes = Object.entries(visitor.attributes ?? {}).map(([key, value]) => [clean(key), clean(value, 128)]);
  return {
    name: clean(visitor.name || stored(`${mine}.name`)) || undefined,
    email: clean(visitor.email || stored(`${mine}.email`), 254) || undefined,
    attributes: Object.fromEntries(attributes.filter(([key, value]) => key && value).slice(0, ATTRIBUTES_MAX)),
  };
}

/** An offer shows the name that came with the newest session. @param {Page} page */
async function introduce(page) {
  const { name } = profile(page);
  if (name === site.name) return;
  site.name = name;
  if (name && page.state.token) await page.session().catch(() => {});
}

/** @param {Page} page */
const isUnderWay = (page) => !["none", "ended"].includes(page.stage());

let isSending = false;
/** What this tab last knew to be sent. Another tab may say something else, and must not be answered. */
let settled = "";
/** Sends the profile once for each contact, and again when it changes. @param {Page} page */
async function sendProfile(page) {
  const key = `${page.mine}.profile`;
  const began = page.state.items.findLast((item) => item.kind === "began")?.n;
  const known = profile(page);
  const fields = known.email && page.state.facts.email_replies ? { ...known, language: language() } : known;
  const text = JSON.stringify(fields);
  const [entry, last] = [JSON.stringify([began, text]), stored(key) ?? "[0]"];
  if (entry === last) settled = entry;
  // After a reload, earlier contacts pass by again.
  const isNew = began && began >= JSON.parse(last)[0] && entry !== settled;
  if (isSending || !isNew || !isUnderWay(page) || text === '{"attributes":{}}') return;
  isSending = true;
  const body = JSON.stringify({ client_msg_id: freshId(), ...fields });
  const answer = await fetch(page.api("profile"), { method: "POST", headers: page.bearer(), body }).catch(() => undefined);
  const isSettled = answer && answer.status < 500 && ![401, 429].includes(answer.status);
  if (isSettled) store(key, (settled = entry));
  if (isSettled && !answer.ok) post("error", { detail: "profile" });
  if (answer?.status === 401) await page.session().catch(() => {});
  setTimeout(() => ((isSending = false), page.update()), isSettled ? 0 : RETRY_MS);
}

/** @type {Record<string, string>} */
const told = {};
/** Tells the site of a change. @param {string} type @param {object} fields */
function report(type, fields) {
  const text = JSON.stringify(fields);
  if (told[type] !== text) post(type, fields);
  told[type] = text;
}

/** @type {AudioContext | undefined} */
let audio;
async function ring() {
  const asked = performance.now();
  await (audio ??= new AudioContext()).resume();
  // Browsers hold sound back until the visitor uses the page, and by then it would be out of place.
  if (performance.now() - asked > RING_LATE_MS) return;
  const [tone, volume] = [new OscillatorNode(audio, { frequency: 880 }), new GainNode(audio, { gain: 0.15 })];
  volume.gain.setTargetAtTime(0, audio.currentTime, 0.12);
  tone.connect(volume).connect(audio.destination);
  tone.start();
  tone.stop(audio.currentTime + 0.6);
}

let wasRefused = false;
/** Runs after each drawing of the page. */
export function drawn() {
  if (!page) return;
  const { state, mine, link } = page;
  /** The number of an item, kept over page views. @param {string} name */
  const mark = (name) => Number(stored(`${mine}.${name}`));
  introduce(page);
  if (site.idle && (!site.hidden || stored(`${mine}.active`) || stored(`${page.keyOf()}.active`))) {
    site.idle = false;
    link.start();
  }
  if (!site.hidden && !document.hidden && state.n > mark("seen")) store(`${mine}.seen`, `${state.n}`);
  const unread = state.items.filter((item) => item.n > mark("seen") && ["agent", "ai"].includes(item.kind));
  const newest = unread.at(-1)?.n ?? 0;
  if (newest > mark("rung")) {
    store(`${mine}.rung`, `${newest}`);
    if (settings.sound !== "off") ring();
  }
  const elsewhere = page.account?.elsewhere(mine);
  const count = unread.length + (elsewhere?.unread ?? 0);
  // While this is set, the next page view connects without being opened. It is cleared only once this one has caught up.
  if (isUnderWay(page) || count || elsewhere?.isOpen || state.outbox.length) store(`${mine}.active`, `${Math.max(state.n, mark("active"))}`);
  else if (link.state === "live" && state.n >= mark("active")) store(`${mine}.active`, null);
  sendProfile(page);
  report("view", { label: t("title"), unread: count, status: count ? t("unread", { count }) : "" });
  report("ready", {});
  if (link.state === "refused" && !wasRefused) post("error", { detail: "session" });
  wasRefused = link.state === "refused";
  const field = document.querySelector("main > form :is(input:not([type=file]), textarea)");
  if (wantsFocus && field instanceof HTMLElement) field.focus();
  wantsFocus = false;
}

export const closeButton = () =>
  html`<button class="plain" id="close" aria-label=${t("close")} onClick=${() => post("close")}>×</button>`;

let seenReply = 0;
/** Without a WebSocket there is no `ack` to say that the newest reply needs no e-mail. */
export function seen() {
  const n = page?.state.items.findLast((item) => item.kind === "agent")?.n ?? 0;
  if (page && n > seenReply) fetch(page.api("seen"), { method: "POST", headers: page.bearer(), body: `{"n":${(seenReply = n)}}` }).catch(() => {});
}

/** Where the inbox sends replies by e-mail: says so, and asks for an address if none is known. */
export function byEmail() {
  const current = page;
  if (!current?.state.facts.email_replies || (current.state.closed && !current.state.closed.takes_messages)) return undefined;
  const { email } = profile(current);
  /** @param {Record<string, string>} values */
  const done = async (values) => (store(`${current.mine}.email`, values.email), (wantsFocus = true), current.update());
  const isAsked = email || /** @type {{ props: { fields: string[] } } | undefined} */ (form())?.props.fields.includes("email");
  return html`<span class="by-email">${t("by-email")} <bdi>${email}</bdi></span>
    ${!isAsked && html`<${Details} kind="address" fields=${["email"]} known=${{}} draft="" done=${done} />`}`;
}

let shownForm = "";
/** The offline form or the pre-chat form, if one is due in place of the message field. */
export function form() {
  const current = page;
  if (!current) return undefined;
  const { closed } = current.state;
  const known = profile(current);
  const wanted = (settings.preChat ?? "").split(",").map((field) => field.trim());
  const fields = FIELDS.filter((one) => (closed ? !visitor[one] : wanted.includes(one) && !known[one]));
  const isFree = !isUnderWay(current) && !current.state.outbox.some((entry) => !entry.failed);
  const isDue = isFree && (closed ? closed.takes_messages : fields.length > 0);
  const kind = isDue ? (closed ? "offline" : "pre-chat") : "";
  // The field that has the focus is about to go.
  if (kind !== shownForm && document.activeElement?.closest("form")) wantsFocus = true;
  shownForm = kind;
  if (!isDue) return undefined;
  /** @param {Record<string, string>} values */
  const done = async (values) => {
    for (const field of fields) store(`${current.mine}.${field}`, values[field]);
    await introduce(current);
    if (values.message) current.tell({ text: values.message });
    if (values.message) store(`${current.mine}.draft`, null);
    wantsFocus = true;
    current.update();
  };
  return html`<${Details} kind=${kind} fields=${fields} known=${known} draft=${`${current.mine}.draft`} done=${done} />`;
}
