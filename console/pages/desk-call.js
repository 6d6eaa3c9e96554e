// Calls on the desk: the softphone, its controls, the microphone check, dialling, and a call's items in the transcript.
//
// The transcript says whether a call is on. The softphone follows it, so it connects again by itself after a reload.

/// <reference path="../types.d.ts" />
import { html } from "./htm-preact.js";
import { act, close, open, seat, serves, toast, update } from "./desk.js";
import { request } from "./desk-mail.js";
import { microphone, NO_MICROPHONE, release, Softphone } from "./softphone.js";
import { freshId, visibleName } from "./text.js";
import { clockText, known, t, whyText } from "./words.js";

/**
 * @typedef {{ kind: string, n?: number, at?: number, conversation?: string, event?: string, text?: string, seat?: string, role?: string, erased?: boolean }} Item
 * @typedef {Omit<import("./desk-drafts.js").Chat, "items"> & { items: Item[] }} Chat
 * @typedef {{ name: string, dials: boolean, has_phone: boolean, records: boolean, speaks?: boolean, inboxes: string[] }} Line
 * @typedef {{ offer: string, channel?: string }} Offer
 * @typedef {object} Seat
 * @property {string} token
 * @property {string} [seat]
 * @property {Map<string, Chat>} chats
 * @property {Map<string, Offer>} offers
 * @property {(type: string, fields: object) => void} command
 * @property {(chat: Chat) => { channel?: string }} about
 * @property {() => number} now
 */

/** A transfer replaces a colleague's claim. Their audio must outlast the gap. */
const GRACE_MS = 1_000;
const RETRY_MS = 1_000;

const state = {
  token: "",
  /** @type {Line[]} */
  lines: [],
  /** @type {"" | "ask" | "broken"} What is wrong with the microphone. */
  microphone: "",
  /** @type {WeakSet<Offer>} */
  checked: new WeakSet(),
  /** @type {{ id: string, phone: Softphone, began: number, wanted: number } | undefined} */
  audio: undefined,
  /** The calls that the agent has answered and muted, the one whose keypad is open, and the conversation that they dialled. */
  answered: "",
  muted: "",
  keypad: "",
  dialled: "",
  /** @type {{ id: string, url: string } | undefined} */
  playing: undefined,
};

/** @returns {Seat | null} */
const own = () => seat;
/** @param {string | undefined} channel A line's or an inbox's name. @returns {Line | undefined} */
const lineOf = (channel) => state.lines.find((line) => line.name === channel) ?? state.lines.find((line) => !channel || line.inboxes.some((inbox) => [channel, "*"].includes(inbox)));
/** @param {Item} item */
const starts = (item) => item.kind === "call" && (item.event === "started" || item.event === "dialled");
/** @param {Item} item */
const isMine = (item) => item.seat === own()?.seat?.replace(/^0+/, "");

/** @param {Chat} chat The last call of a conversation, as its items tell it. */
function callOf(chat) {
  const at = chat.items.findLastIndex(starts);
  if (at < 0) return undefined;
  const [start, ...since] = chat.items.slice(at);
  /** @param {string[]} events */
  const last = (...events) => since.findLast((item) => events.includes(item.event ?? ""));
  const [number, name] = (start.text ?? "").split("\n");
  const joined = since.filter((item) => item.kind === "joined" && ["consult", "conference"].includes(item.role ?? ""));
  const colleague = joined.findLast((guest) => !since.some((item) => (item.kind === "transferred" || (item.kind === "gone" && item.seat === guest.seat)) && Number(item.n) > Number(guest.n)));
  return {
    id: `${chat.conversation}/${start.n}`,
    number,
    name,
    colleague,
    isOn: serves(chat) && !last("ended"),
    isHeld: last("held", "resumed")?.event === "held",
    isPaused: last("recording_paused", "recording_started")?.event === "recording_paused",
    isRinging: Boolean(start.seat) && !last("answered"),
    // A customer who calls from a chat in progress must not open the agent's microphone.
    awaitsAnswer: !start.seat && !since.some((item) => ["assigned", "joined"].includes(item.kind) && isMine(item)),
    since: (last("answered") ?? since.findLast((item) => item.kind === "assigned") ?? start).at ?? 0,
  };
}

/** @param {Chat} chat @returns {boolean} Whether the customer is a caller who would not get typed text. */
export function cannotRead(chat) {
  const line = state.lines.find((one) => one.name === own()?.about(chat).channel);
  return Boolean(line) && !(line?.speaks && callOf(chat)?.isOn);
}

/** @param {Chat} chat @returns {string | undefined} Who is on the phone. */
export function callerOf(chat) {
  const call = callOf(chat);
  return [call?.name, call?.number].filter(Boolean).join(" ") || undefined;
}

/** @param {string} path @param {object} body */
const post = async (path, body) => (await request(path, { method: "POST", body: JSON.stringify(body) })).json();
/** @param {{ type?: string }} problem */
const failed = (problem) => toast(t("failed", { why: whyText(problem.type) }));
/** @param {Chat} chat @param {string} action @param {object} [fields] */
const command = (chat, action, fields) => post(`calls/${chat.conversation}`, { action, ...fields }).catch(failed);

/** @param {boolean} [mayAsk] Whether the browser may ask for permission. @returns {Promise<boolean>} Whether the microphone works. */
async function checkMicrophone(mayAsk) {
  const name = /** @type {PermissionName} */ ("microphone");
  const permission = await navigator.permissions?.query({ name }).catch(() => undefined);
  if (permission) permission.onchange = () => checkMicrophone();
  if (!mayAsk && permission?.state === "prompt") state.microphone = "ask";
  else state.microphone = await microphone().then((stream) => (release(stream), ""), () => "broken");
  update();
  return !state.microphone;
}

/** @param {string} token */
async function load(token) {
  state.token = token;
  try {
    state.lines = (await (await request("lines")).json()).lines;
    if (state.lines.some((line) => !line.has_phone)) checkMicrophone();
  } catch {
    setTimeout(() => (state.token = ""), 5 * RETRY_MS);
  }
}

/** @param {Chat} chat @param {string} id */
function connect(chat, id) {
  const phone = new Softphone(update);
  state.audio = { id, phone, began: performance.now(), wanted: performance.now() };
  /** @param {string} sdp */
  const exchange = async (sdp) => (phone.mute(state.muted === id), (await post(`calls/${chat.conversation}`, { action: "connect", sdp })).sdp);
  // Any other failure is tried again for as long as the call is on.
  phone.connect(exchange, chat.role === "monitor").catch((problem) => problem.type === NO_MICROPHONE && (state.microphone = "broken"));
}

/** Makes the softphone follow the agent's calls, and turns calls down while the microphone does not work. */
export function followCalls() {
  const desk = own();
  if (desk && state.token !== desk.token) load(desk.token);
  for (const offer of desk?.offers.values() ?? []) {
    if (state.checked.has(offer) || !state.lines.some((line) => line.name === offer.channel && !line.has_phone)) continue;
    state.checked.add(offer);
    checkMicrophone(true).then((works) => works || desk?.command("decline", { offer: offer.offer, reason: "technical" }));
  }
  const now = performance.now();
  for (const chat of desk?.chats.values() ?? []) {
    if (chat.conversation === state.dialled) {
      state.dialled = "";
      queueMicrotask(() => act.go(chat));
    }
    const call = callOf(chat);
    if (!call?.isOn || lineOf(desk?.about(chat).channel)?.has_phone !== false || (call.awaitsAnswer && state.answered !== call.id)) continue;
    if (!state.audio || (state.audio.phone.state === "closed" && (state.audio.id !== call.id || now - state.audio.began > RETRY_MS))) connect(chat, call.id);
    if (state.audio?.id === call.id) state.audio.wanted = now;
  }
  if (state.audio && (!desk || now - state.audio.wanted > GRACE_MS)) {
    state.audio.phone.close();
    state.audio = undefined;
  }
}

navigator.mediaDevices?.addEventListener("devicechange", () => state.lines.some((line) => !line.has_phone) && checkMicrophone());

export function MicrophoneBanner() {
  return state.microphone && html`<div class="banner" data-microphone=${state.microphone} role="alert">${t(`microphone-${state.microphone}`)}
    ${" "}<button class="quiet" id="microphone" onClick=${() => checkMicrophone(true)}>${t("microphone-check")}</button></div>`;
}

export function DialButton() {
  return state.lines.some((line) => line.dials) && html`<button id="dial" class="quiet" onClick=${() => open("dial")}>${t("dial")}</button>`;
}

export function DialForm() {
  /** @param {SubmitEvent & { target: HTMLFormElement }} event */
  const dial = async (event) => {
    event.preventDefault();
    const { line, number } = Object.fromEntries(new FormData(event.target));
    try {
      state.dialled = (await post(`lines/${encodeURIComponent(String(line))}/calls`, { id: freshId(), number })).conversation;
      close();
    } catch (problem) {
      const { type } = /** @type {{ type?: string }} */ (problem);
      toast(type?.endsWith("refused-by-rule") ? t("dial-refused") : t("failed", { why: whyText(type) }));
    }
  };
  const lines = state.lines.filter((line) => line.dials);
  return html`<form class="inline" onSubmit=${dial}>
    <select name="line" hidden=${lines.length < 2} aria-label=${t("context-channel")}>${lines.map((line) => html`<option value=${line.name}>${line.name}</option>`)}</select>
    <input name="number" type="tel" required maxlength="40" data-own aria-label=${t("dial-number")} placeholder=${t("dial-number")} /><button>${t("dial")}</button></form>`;
}

/** @param {{ chat: Chat }} props */
export function CallBar({ chat }) {
  const [call, desk] = [callOf(chat), own()];
  if (!call || !desk || !serves(chat)) return null;
  const line = lineOf(desk.about(chat).channel);
  /** @param {string} id @param {string} text @param {() => unknown} run @param {boolean} [isPressed] */
  const button = (id, text, run, isPressed) => html`<button class="quiet" id=${`call-${id}`} aria-pressed=${isPressed} onClick=${run}>${t(`call-${text}`)}</button>`;
  /** @param {string} id @param {string} [action] @param {boolean} [isPressed] */
  const sends = (id, action = id, isPressed) => button(id, action, () => command(chat, action), isPressed);
  if (!call.isOn) return !chat.role && call.number && line?.dials && html`<div class="call" data-state="over">${sends("dial")}</div>`;
  const audio = line?.has_phone ? "phone" : state.audio?.id === call.id ? state.audio.phone.state : "connecting";
  if (call.awaitsAnswer && state.answered !== call.id && !line?.has_phone) {
    const answer = () => ((state.answered = call.id), update());
    return html`<div class="call" data-state="incoming" role="alert"><b>${t("call-state-incoming")}</b><span class="grow"></span>
      <button id="call-answer" onClick=${answer}>${t("call-answer")}</button>${button("decline", "decline", () => command(chat, "hang_up"))}</div>`;
  }
  const shown = !["live", "phone"].includes(audio) ? "connecting" : call.isRinging ? "ringing" : call.isHeld ? "held" : audio;
  const isMuted = state.muted === call.id;
  const mute = () => {
    state.muted = isMuted ? "" : call.id;
    if (line?.has_phone) command(chat, isMuted ? "unmute" : "mute");
    else state.audio?.phone.mute(!isMuted);
    update();
  };
  const seconds = Math.max(0, Math.round((desk.now() - call.since) / 1000));
  return html`<div class="call" data-state=${shown} role="group" aria-label=${t("call")}>
    <b role="status">${t(`call-state-${shown}`)}</b><time>${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}</time><span class="grow"></span>
    ${chat.role !== "monitor" && button("mute", isMuted ? "unmute" : "mute", mute, isMuted)}
    ${!chat.role && html`${sends("hold", call.isHeld ? "resume" : "hold", call.isHeld)}
      ${button("keypad", "keypad", () => ((state.keypad = state.keypad === call.id ? "" : call.id), update()), state.keypad === call.id)}
      ${line?.records && sends("record", call.isPaused ? "resume_recording" : "pause_recording", call.isPaused)}
      ${call.colleague?.role === "consult" && sends("merge")}${call.colleague && sends("transfer")}`}
    <button id="call-hang-up" class="hang-up" onClick=${() => command(chat, "hang_up")}>${t(chat.role ? "call-leave" : "call-hang_up")}</button>
    ${state.keypad === call.id && html`<div class="keypad">${[..."123456789*0#"].map((key) => html`<button class="quiet" data-key=${key} onClick=${() => command(chat, "key", { key })}>${key}</button>`)}</div>`}
  </div>`;
}

/** @param {string} id */
async function play(id) {
  try {
    const file = await (await request(id)).blob();
    if (state.playing) URL.revokeObjectURL(state.playing.url);
    state.playing = { id, url: URL.createObjectURL(file) };
    update();
  } catch {
    toast(t("call-no-audio"));
  }
}

/** @param {{ item: Item }} props An event of a call, or a voicemail. A recording is played from the event that starts it. */
export function CallItem({ item }) {
  if (item.kind === "recording") return null;
  const id = `calls/${item.conversation}/audio/${item.n}`;
  const hasAudio = !item.erased && (item.kind === "voicemail" || (item.event === "recording_started" && !item.seat));
  const cause = item.event === "ended" && known(`call-ended-${item.text}`) ? `call-ended-${item.text}` : `call-item-${item.event ?? item.kind}`;
  return html`<li class="event" data-n=${item.n} data-kind=${item.kind} data-event=${item.event}>${known(cause) && t(cause)}
    ${starts(item) && item.text && html` <bdi>${visibleName(item.text.replace("\n", " "))}</bdi>`} <time>${clockText(item.at)}</time>
    ${hasAudio && (state.playing?.id === id ? html`<audio controls autoplay src=${state.playing.url}></audio>` : html` <button class="quiet play" onClick=${() => play(id)}>${t("call-play")}</button>`)}</li>`;
}
