// An agent's seat as a page knows it: what the node told, what is still to be told to the node, and when things are due.
//
// It draws nothing. Every command has an id of its own and stays in the outbox, over cuts and reloads, until it is answered: the
// node takes it once. Time is the node's: log time is carried on by the browser's monotonic clock, never by its date.

import { advises, leftovers, saveDrafts, savedDrafts } from "./desk-drafts.js";
import { identify } from "./desk-session.js";
import { Link } from "./link.js";
import { freshId } from "./text.js";

const KEPT = "tidegate.desk";
/** What the node uses when it has no catalogue of its own yet. Codes have words in the Fluent files. */
const PLAIN = {
  agent: "",
  pause: ["break", "lunch", "meeting", "training"].map((code) => ({ code })),
  decline: ["busy", "not-mine", "technical"].map((code) => ({ code })),
  queues: [],
  channels: [],
  warn_ms: 100_000,
  breach_ms: 180_000,
};
const PLAIN_WRAP_UP = ["solved", "follow-up", "no-answer", "spam", "other"].map((code) => ({ code }));
const TYPING_SHOWN_MS = 5_000;
const LEASE_MS = 30_000;

export class Seat {
  presence = "signed_out";
  reason = null;
  catalogue = PLAIN;
  offers = new Map();
  chats = new Map();
  /** Chats that are no longer this agent's, and are still on screen or hold unsent text. */
  ended = [];
  made = 0;
  told = new Map();
  /** Invitations, by offer: the `role` in which the seat takes part, and `by` whom it was asked. */
  roles = new Map();
  outbox = [];
  resume = null;

  constructor(token, hooks) {
    this.token = token;
    this.hooks = hooks;
    this.link = new Link(
      "../v1/desk/ws",
      {
        hello: () => this.hello(),
        frame: (frame) => this.frame(frame),
        change: () => hooks.change(),
        closed: (event) => {
          // A desk that was never let in: the token is wrong or has ended.
          if (event.code === 1008 && this.unwelcome) this.link.finish("refused");
        },
      },
      LEASE_MS,
    );
  }

  async hello() {
    await identify(this.token);
    if (!this.hasOutbox) this.outbox = JSON.parse(sessionStorage.getItem(`${KEPT}.out`) ?? "[]");
    this.hasOutbox = true;
    this.unwelcome = true;
    for (const entry of this.outbox) entry.sent = false;
    const hello = { type: "sign_in", token: this.token };
    if (this.resume) {
      hello.resume = this.resume;
      hello.after = {};
      for (const chat of [...this.chats.values()].slice(0, 64)) hello.after[chat.conversation] = chat.n;
    }
    return hello;
  }

  /** Log time now. */
  now() {
    return this.clock ? this.clock.at + (performance.now() - this.clock.heard) : 0;
  }

  /** A log time as milliseconds of this browser's monotonic clock. */
  due(at, now) {
    return performance.now() + (at - now);
  }

  heardTime(at) {
    if (!this.clock || at > this.now()) this.clock = { at, heard: performance.now() };
  }

  // --- Commands.

  /** `next` is a command that is sent only when this one has succeeded. */
  command(type, fields = {}, next = undefined) {
    const entry = { id: freshId(), frame: { type, ...fields }, next };
    this.outbox.push(entry);
    this.keep();
    this.flush();
    this.hooks.change();
    return entry;
  }

  flush() {
    if (this.link.state !== "live") return;
    for (const entry of this.outbox) {
      if (!entry.sent && !entry.done) entry.sent = this.link.send({ command_id: entry.id, ...entry.frame });
    }
  }

  keep() {
    if (this.hasOutbox) sessionStorage.setItem(`${KEPT}.out`, JSON.stringify(this.outbox.filter((entry) => !entry.done)));
  }

  settle(id, problem, n) {
    const entry = this.outbox.find((one) => one.id === id);
    if (!entry) return;
    const next = !entry.done && !problem && entry.next;
    entry.done = true;
    entry.n = n;
    if (next) this.command(next.type, next);
    this.keep();
    if (problem) {
      const { claim, text } = entry.frame;
      if (text) (this.all().find((one) => one.claim === claim) ?? this.end(this.blank({ claim, contact: "" }))).unsent.push(text);
      this.save();
      this.hooks.refused(entry, problem);
    }
    const chat = this.chats.get(entry.frame.claim);
    // A message is shown from here until its item comes.
    entry.over = problem || entry.frame.type !== "send" || !chat || n <= chat.n;
    this.outbox = this.outbox.filter((one) => !one.over);
  }

  pending(chat) {
    return this.outbox.filter((one) => one.frame.type === "send" && one.frame.claim === chat.claim && !one.shown);
  }

  /** Whether a command of this kind about this claim or offer is on its way. */
  asked(type, key, id) {
    return this.outbox.some((one) => one.frame.type === type && one.frame[key] === id && !one.done);
  }

  typing(claim) {
    this.link.send({ type: "typing", claim });
  }

  // --- What comes.

  frame(said) {
    switch (said.type) {
      case "welcome":
        Object.assign(this, { seat: said.seat, resume: said.resume, resumed: said.resumed, unwelcome: false });
        this.link.live();
        this.flush();
        break;
      case "snapshot":
        this.snapshot(said);
        break;
      case "catalogue":
        this.catalogue = { ...PLAIN, ...said, pause: said.pause ?? said.pause_reasons ?? PLAIN.pause, decline: said.decline ?? said.decline_reasons ?? PLAIN.decline };
        break;
      case "presence":
        this.presence = said.presence;
        this.reason = said.reason ?? null;
        break;
      case "offered":
        this.offered(said);
        this.hooks.alert("offer");
        break;
      case "rescinded":
        this.offers.delete(said.offer);
        this.roles.delete(said.offer);
        this.hooks.rescinded(said.why);
        break;
      case "assigned":
        this.offers.delete(said.claim);
        this.hooks.assigned(this.assigned({ ...said, role: this.roles.get(said.claim)?.role }));
        this.roles.delete(said.claim);
        break;
      case "wrap_up": {
        const chat = this.chats.get(said.claim);
        if (chat) this.hooks.over(Object.assign(chat, { wrapUntil: this.due(said.until, this.now()), parked: null }));
        break;
      }
      case "invited":
        this.roles.set(said.offer, { role: said.role, by: said.by });
        break;
      case "parked":
      case "resumed": {
        const chat = this.chats.get(said.claim);
        if (chat) chat.parked = said.why ?? null;
        break;
      }
      case "released": {
        const chat = this.chats.get(said.claim);
        this.chats.delete(said.claim);
        if (chat) this.hooks.over(this.end(chat));
        break;
      }
      case "item":
        // A customer who returns during the wrap-up has two chats.
        for (const chat of this.chats.values()) if (chat.conversation === said.conversation) this.item(chat, said);
        // A claim's last items can follow its release.
        if (![...this.chats.values()].some((chat) => chat.conversation === said.conversation)) {
          for (const chat of this.ended) if (chat.conversation === said.conversation && said.n === chat.n + 1) this.item(chat, said);
        }
        break;
      case "hint":
        for (const chat of this.chats.values()) if (chat.conversation === said.conversation) chat.hint = said;
        break;
      case "summary":
        for (const chat of this.chats.values()) if (chat.conversation === said.conversation) chat.summary = said.text;
        break;
      case "replies":
        for (const chat of this.chats.values()) if (chat.conversation === said.conversation) chat.replies = said;
        break;
      case "typing":
        for (const chat of this.chats.values()) if (chat.conversation === said.conversation) chat.typing = performance.now();
        setTimeout(this.hooks.change, TYPING_SHOWN_MS + 50);
        break;
      case "ack":
        this.settle(said.command_id, null, said.n);
        break;
      case "error":
        if (said.command_id) this.settle(said.command_id, said.problem, 0);
        else if (this.unwelcome) this.refusal = said.problem;
        break;
      case "busy":
        setTimeout(() => {
          for (const entry of this.outbox) entry.sent = false;
          this.flush();
        }, said.retry_after_ms);
        break;
      case "replaced":
        this.link.finish("replaced");
    }
    this.hooks.change();
  }

  snapshot(said) {
    this.clock = { at: said.at, heard: performance.now() };
    const isFirst = !this.restored;
    if (isFirst) this.ended.push(...savedDrafts(this.seat).map((kept) => this.blank({ ...kept, ended: true })));
    this.restored = true;
    Object.assign(this, { presence: said.presence, reason: said.reason ?? null });
    this.offers.clear();
    for (const offer of said.offers) this.offered({ ...offer, now: said.at });
    for (const chat of this.chats.values()) {
      if (said.claims.some((one) => one.claim === chat.claim)) continue;
      this.chats.delete(chat.claim);
      this.end(chat);
    }
    for (const claim of said.claims) {
      const chat = this.assigned(claim);
      chat.wrapUntil = claim.wrap_up_until ? this.due(claim.wrap_up_until, said.at) : null;
      chat.parked = claim.parked ?? null;
    }
    if (isFirst) this.hooks.restored();
  }

  offered(said) {
    this.heardTime(said.now);
    this.told.set(said.contact, said);
    // Contacts come and go all day; what was told of them need not stay.
    if (this.told.size > 500) this.told.delete(this.told.keys().next().value);
    this.offers.set(said.offer, { ...said, until: this.due(said.deadline, said.now), total: Math.max(1, said.timeout_ms), seen: performance.now() });
    const channel = this.catalogue.channels.find((one) => one.name === said.channel);
    if (channel?.auto_accept) this.command("accept", { offer: said.offer });
  }

  assigned({ claim, contact, conversation, role = null }) {
    // A contact that comes back, after a reload or a lost connection, gets its drafts back.
    const back = this.ended.find((one) => one.contact === contact && one.conversation === conversation);
    const chat = this.chats.get(claim) ?? back ?? this.blank({});
    const twin = [...this.chats.values()].find((one) => one.conversation === conversation && one.n > chat.n);
    if (twin) Object.assign(chat, { items: [...twin.items], n: twin.n });
    if (advises(role)) chat.internal = true;
    this.ended = this.ended.filter((one) => one !== chat);
    this.chats.set(claim, Object.assign(chat, { claim, contact, conversation, role, wrapUntil: null, ended: false }));
    return chat;
  }

  /** @param {object} fields @returns {import("./desk-drafts.js").Chat} A chat with an id of its own, which outlasts its claim. */
  blank(fields) {
    return { id: ++this.made, items: [], n: 0, unread: 0, drafts: { reply: "", note: "" }, unsent: [], ...fields };
  }

  /** @param {import("./desk-drafts.js").Chat} chat A chat whose claim is gone. */
  end(chat) {
    this.ended.push(Object.assign(chat, { ended: true, wrapUntil: null, parked: null, typing: 0, unread: 0, hint: null }));
    return chat;
  }

  /**
   * Drops the ended chats that hold nothing, and numbers new ones. A chat keeps its number, whatever its place in the list.
   * @param {import("./desk-drafts.js").Chat | null} shown The chat on screen, which stays.
   */
  tidy(shown) {
    const sending = (chat) => this.outbox.some((one) => one.frame.claim === chat.claim && one.frame.text && !one.done);
    this.ended = this.ended.filter((chat) => chat === shown || leftovers(chat).length || sending(chat));
    const all = this.all();
    for (const chat of all) chat.number ??= [1, 2, 3, 4, 5, 6, 7, 8, 9].find((n) => !all.some((one) => one.number === n));
  }

  save() {
    if (this.restored) saveDrafts(this.seat, this.all());
  }

  item(chat, said) {
    if (said.n <= chat.n) return;
    if (said.n > chat.n + 1) return void this.link.send({ type: "follow", conversation: chat.conversation, after: chat.n });
    chat.n = said.n;
    chat.items.push(said);
    this.heardTime(said.at);
    if (said.kind === "customer" || said.kind === "ended") chat.typing = 0;
    // What is said on the phone was heard already. A call that starts in a chat is news.
    const isOnCall = (chat.items.findLast((item) => ["started", "dialled", "ended"].includes(item.event))?.event ?? "ended") !== "ended";
    if (said.event === "started" && !said.seat && chat.items.some((item) => item.kind === "assigned")) this.hooks.alert("offer");
    if (said.kind === "customer" && !chat.wrapUntil && !isOnCall) {
      chat.unread += 1;
      chat.arrivedAt = performance.now();
      this.hooks.alert("message", chat);
    }
    if (said.kind === "customer" || (said.kind === "agent" && !said.ai)) chat.hint = null;
    if (said.kind === "agent") {
      const mine = (one) => one.frame.type === "send" && one.frame.claim === chat.claim && !one.shown;
      const entry = this.outbox.find((one) => mine(one) && (one.n ? one.n === said.n : one.frame.text === said.text && one.frame.file === said.file?.file));
      if (entry) entry.shown = true;
      this.outbox = this.outbox.filter((one) => !(one.done && one.shown));
    }
  }

  // --- Questions.

  /** How long the customer has been waiting for an answer, in milliseconds of log time; 0 when nobody waits. */
  unanswered(chat) {
    if (chat.wrapUntil || chat.ended) return 0;
    // A message of an earlier contact is not owed an answer any more.
    const answered = chat.items.findLastIndex((item) => item.kind === "agent" || item.kind === "began");
    // A last reply that fails is owed again, unless the channel takes no more. An e-mail's text follows the item that fails.
    const last = chat.items.findLastIndex((item) => item.kind === "agent");
    const reply = chat.items[chat.items[last - 1]?.kind === "mail" ? last - 1 : last];
    const owes = (item) => item.kind === "customer" || (item.kind === "undelivered" && item.of === reply?.n && !item.why.startsWith("reply_"));
    const since = (item) => (owes(item) ? item.at : item.kind === "merged" ? item.due : undefined) ?? Infinity;
    const oldest = chat.items.slice(answered + 1).reduce((oldest, item) => Math.min(oldest, since(item)), Infinity);
    return Math.max(0, this.now() - oldest);
  }

  risk(chat) {
    // The thresholds are a chat's.
    if (chat.items.some((item) => item.kind === "mail" || item.kind === "call")) return "calm";
    const waited = this.unanswered(chat);
    return waited >= this.catalogue.breach_ms ? "breach" : waited >= this.catalogue.warn_ms ? "warn" : "calm";
  }

  /** Chats by risk of breach: the longest unanswered first, wrap-up last. */
  ordered() {
    const rank = (chat) => (chat.wrapUntil ? -1 : this.unanswered(chat));
    return [...this.chats.values()].sort((a, b) => rank(b) - rank(a) || (a.claim < b.claim ? -1 : 1));
  }

  /** The chat list: open chats by risk, then ended ones. */
  all = () => [...this.ordered(), ...this.ended];

  isTyping = (chat) => chat.typing > 0 && performance.now() - chat.typing < TYPING_SHOWN_MS;

  about(chat) {
    return this.told.get(chat.contact) ?? {};
  }

  wrapUps(chat) {
    const queue = this.catalogue.queues.find((one) => one.name === this.about(chat).queue);
    return queue?.wrap_up ?? this.catalogue.wrap_up_codes ?? PLAIN_WRAP_UP;
  }
}
