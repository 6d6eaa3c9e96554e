// One open contact under a supervisor's eye: its live transcript, whisper, barge and reassignment.
//
// Watching only reads. Whisper and barge join the conversation through the user's own seat.

import { api, beforeSignOut, may, session } from "./console-api.js";
import { Explanation } from "./console-explain.js";
import { duration, word } from "./console-format.js";
import { AgentField, agentName, agentNames, QueueField, queueName } from "./console-names.js";
import { Customer, Transcript } from "./console-transcript.js";
import { Problem, submitted, useAction, useFields, useLoad } from "./console-ui.js";
import { html, useEffect, useMemo, useRef } from "./htm-preact.js";
import { t } from "./words.js";

/**
 * @typedef {{contact: string, conversation: string, account: number, state: string, queue?: string, seat?: string, offer?: string,
 *   overdue: boolean, began_at_ms: number, waiting_since_ms?: number, assigned_at_ms?: number,
 *   assignment?: {status: string, assignee?: string, until_ms?: number}}} Contact
 * @typedef {{claim: string, conversation: string, role: string|null}} Claim
 * @typedef {import("./console-names.js").View} View
 * @typedef {import("./console-transcript.js").Item} Item
 */

const POLL_MS = 400;
const ITEMS_PER_REQUEST = 500;

/** The states in which an assignee keeps a contact without a claim. */
export const KEPT = ["reserved", "pending", "snoozed"];

/** @param {Contact} contact */
export const stageOf = ({ state, assignment }) => (assignment && KEPT.includes(assignment.status) ? assignment.status : state);

/** Who serves or keeps a contact. @param {Contact|undefined} contact */
export const agentOf = (contact) => (contact && KEPT.includes(stageOf(contact)) ? contact.assignment?.assignee : contact?.seat);

/** The user's own seat in one conversation. */
class Guest {
  /** All guests take turns, so that leaving one conversation cannot sign the seat out of the next. */
  static turn = Promise.resolve();
  /** @type {Claim|undefined} */
  claim;
  /** Whether this page signed the seat in, and so must sign it out. */
  signedIn = false;

  /** @param {string} conversation */
  constructor(conversation) {
    this.conversation = conversation;
    // Not `~`: the user may have chosen another tenant by the time it leaves.
    this.path = `v1/tenants/${session.tenant}/seats/${session.me.seat}`;
  }

  /** @param {object} command */
  send = (command) => api("POST", `${this.path}/commands`, command);

  /** @param {() => Promise<void>} work */
  inTurn(work) {
    const done = Guest.turn.then(work);
    Guest.turn = done.catch(() => {});
    return done;
  }

  async read() {
    /** @type {{presence: string, linked: boolean, desk_here: boolean, claims: Claim[]}} */
    const seat = await api("GET", this.path);
    this.claim = seat.claims.find((claim) => claim.conversation === this.conversation && claim.role);
    return seat;
  }

  refresh = () => this.inTurn(async () => void (await this.read()));

  /** @param {string} role */
  join = (role) => this.inTurn(async () => {
    const seat = await this.read();
    if (this.claim?.role === role) return;
    if (seat.presence === "signed_out" || !seat.linked) await this.send({ act: "sign_in" });
    this.signedIn ||= seat.presence === "signed_out";
    if (this.claim) await this.send({ act: "end", claim: this.claim.claim });
    await this.send({ act: "join", conversation: this.conversation, role });
    await this.read();
  });

  leave = () => this.inTurn(async () => {
    if (!this.claim && !this.signedIn) return;
    const seat = await this.read();
    const isInUse = seat.desk_here || seat.presence !== "paused" || seat.claims.some((claim) => claim !== this.claim);
    if (this.claim) await this.send({ act: "end", claim: this.claim.claim });
    this.claim = undefined;
    if (this.signedIn && !isInUse) await this.send({ act: "sign_out" });
    this.signedIn = false;
  });

  /** A closing page cannot check whether the seat has other work, so it leaves it signed in. */
  leaveAtOnce = () => this.claim && this.send({ act: "end", claim: this.claim.claim }).catch(() => {});
}

/** @param {{guest: Guest, reload: () => Promise<void>}} props */
function Speak({ guest, reload }) {
  // One draft for each role, so that an internal message cannot slip to the customer.
  const [drafts, bind, set] = useFields({ whisper: "", barge: "" });
  const action = useAction();
  const role = guest.claim?.role;
  /** @param {() => Promise<unknown>} work */
  const run = (work) => action.run(() => work().finally(reload));
  /** @param {"whisper"|"barge"} as */
  const send = (as) => run(async () => {
    await guest.send({ act: as === "barge" ? "send" : "whisper", claim: guest.claim?.claim, text: drafts[as] });
    set({ [as]: "" });
  });
  return html`<div class="row">
      ${["whisper", "barge"].map((one) => html`<button id=${one} aria-pressed=${String(role === one)} disabled=${action.busy}
        onClick=${() => run(() => guest.join(one))}>${t(`join-${one}`)}</button>`)}
      ${role && html`<button id="leave" disabled=${action.busy} onClick=${() => run(guest.leave)}>${t("leave")}</button>`}
    </div>
    ${(role === "whisper" || role === "barge") && html`<form class=${`row speak ${role}`} onSubmit=${submitted(() => send(role))}>
      <label class="grow">${t(`speak-${role}`)}
        <input id="say" required autocomplete="off" maxlength="1300" readonly=${action.busy} ...${bind(role)} /></label>
      <button class="primary" disabled=${action.busy}>${t("send")}</button></form>`}
    <${Problem} error=${action.error} />`;
}

/** @param {{view: View, contact: Contact, reload: () => Promise<void>}} props */
function Reassign({ view, contact, reload }) {
  const [{ agent, queue }, bind, set] = useFields({ agent: "", queue: "" });
  const action = useAction();
  const stage = stageOf(contact);
  const isServed = stage === "in_service";
  const isAsleep = stage === "pending" || stage === "snoozed";
  const reassign = () => action.run(async () => {
    const transfer = { act: "transfer", claim: contact.offer, to: agent ? { seat: agent } : { queue } };
    if (isServed) await api("POST", `~/seats/${contact.seat}/commands`, transfer);
    else await api("POST", `~/seats/${agent}/commands`, { act: "assign", conversation: contact.conversation });
    set({ agent: "", queue: "" });
    await reload();
  });
  /** @param {import("./console-names.js").Agent} one */
  const usable = (one) => one.seat !== agentOf(contact) && !(one.ai && KEPT.includes(stage)) && (isAsleep || one.state !== "signed_out");
  const toQueue = isServed && !agent;
  return html`<form id="reassign" onSubmit=${submitted(reassign)}><h3>${t("reassign")}</h3><div class="row">
      <${AgentField} field=${bind("agent")} empty=${t("choose")} usable=${usable} />
      ${toQueue && html`<${QueueField} view=${view} field=${bind("queue")} empty=${t("choose")} />`}
      <button disabled=${action.busy || !(agent || (toQueue && queue))}>${t("reassign")}</button>
    </div>${isAsleep && html`<p class="hint">${t("reassign-kept")}</p>`}
    ${isServed && agent && html`<p class="hint">${t("reassign-served")}</p>`}<${Problem} error=${action.error} /></form>`;
}

/** @param {{view: View, watched: Contact, close: () => void}} props */
export function Watch({ view, watched, close }) {
  const path = `~/conversations/${watched.conversation}`;
  const mayAct = may("act_at_any_seat");
  const hasSeat = mayAct && session.me.seat !== null && session.me.tenant === session.tenant;
  const guest = useMemo(() => new Guest(watched.conversation), []);
  const read = useRef(/** @type {Item[]} */ ([]));
  const panel = useRef(/** @type {HTMLElement|null} */ (null));
  const { data, error, reload } = useLoad(async () => {
    /** @type {{n: number, contact?: Contact}} */
    const { n, contact } = await api("GET", path);
    const newest = () => read.current.at(-1)?.n ?? 0;
    // Every read of a transcript is audited, so it is read only when it has grown.
    while (newest() < n) {
      /** @type {{items: Item[]}} */
      const { items } = await api("GET", `${path}/messages?after=${newest()}&max=${ITEMS_PER_REQUEST}`);
      if (items.length === 0) break;
      if (hasSeat && items.some(({ item }) => ["joined", "left", "transferred", "pending", "ended"].includes(item))) await guest.refresh();
      read.current = [...read.current, ...items.filter((item) => item.n > newest())];
    }
    const items = read.current;
    return { contact, items, names: await agentNames([agentOf(contact)]) };
  }, [], POLL_MS);
  useEffect(() => {
    panel.current?.focus();
    beforeSignOut.add(guest.leave);
    addEventListener("pagehide", guest.leaveAtOnce);
    return () => {
      beforeSignOut.delete(guest.leave);
      removeEventListener("pagehide", guest.leaveAtOnce);
      // If this fails, the seat still leaves when the agent's part ends.
      guest.leave().catch(() => {});
    };
  }, []);
  const contact = data ? data.contact : watched;
  const [stage, seat, until] = [contact ? stageOf(contact) : "ended", agentOf(contact), contact?.assignment?.until_ms];
  const status = contact
    ? [word(`stage-${stage}`, stage), contact.queue && queueName(view, contact.queue), seat && data && agentName(data.names[seat], seat),
      until && t("time-left", { time: duration(Math.max(0, until - view.at_ms)) })]
    : [t("contact-ended")];
  const id = contact?.contact ?? watched.contact;
  const speak = hasSeat
    ? html`<${Speak} guest=${guest} reload=${reload} />`
    : html`<p class="hint" id="no-seat">${t("no-seat")}</p>`;
  const isMovable = ["in_service", "waiting", ...KEPT].includes(stage);
  return html`<aside class="card" id="watch" tabindex="-1" ref=${panel} aria-label=${t("watch")}
    data-state=${stage}>
    <div class="row head"><h2 class="grow">${t("contact-numbered", { id })}</h2>
      <button id="close" onClick=${close}>${t("close")}</button></div>
    <p class="hint" id="status">${status.filter(Boolean).map((part, at) => html`${at > 0 && " · "}<bdi>${part}</bdi>`)}</p>
    <${Problem} error=${error} />
    ${data && html`<${Customer} items=${data.items} />
      <${Transcript} view=${view} conversation=${watched.conversation} items=${data.items} follows />`}
    ${mayAct && stage === "in_service" && speak}
    ${mayAct && isMovable && html`<${Reassign} key=${stage} view=${view} contact=${contact} reload=${reload} />`}
    <${Explanation} key=${id} view=${view} contact=${id} />
  </aside>`;
}
