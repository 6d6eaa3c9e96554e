// What is known of the customer: their own details, whether they are connected, tags, and a colleague's note on handing over.

/// <reference path="../types.d.ts" />
import { html, useEffect, useState } from "./htm-preact.js";
import { close, toast, update } from "./desk.js";
import { desk } from "./desk-context.js";
import { request } from "./desk-mail.js";
import { agentName, isOwn } from "./desk-people.js";
import { ownKey } from "./desk-session.js";
import { richText } from "./rich-text.js";
import { composing, fitting, visibleName } from "./text.js";
import { store, stored, t, whyText } from "./words.js";

/** @typedef {import("./desk-context.js").Chat} Chat */

const PRESENCE_EVERY_MS = 5_000;
const TAGS_MAX = 16;
const TAG_BYTES_MAX = 64;
const SUGGESTIONS_MAX = 50;

/** @param {Chat} chat @returns {import("./desk-context.js").Profile} What the customer last said of themselves. */
export function profileOf(chat) {
  const profile = chat.items.findLast((item) => item.kind === "profile")?.profile;
  const name = profile?.name || desk().about(chat).customer || "";
  // Anybody may be at an address that was typed before a sign-in.
  const email = chat.items.findLast((item) => item.kind === "profile" || item.kind === "signed_in")?.profile?.email ?? "";
  return { name, email, attributes: profile?.attributes ?? {} };
}

/** @param {string[]} row */
const row = ([key, value]) => html`<dt><bdi>${visibleName(key)}</bdi></dt><dd><bdi>${richText(value)}</bdi></dd>`;

/** @param {{ chat: Chat }} props The reference and attributes that a platform gave the current contact. */
export function Task({ chat }) {
  const task = chat.items.findLast((item) => item.kind === "task" || item.kind === "began")?.task;
  const rows = Object.entries(task?.attributes ?? {}).map(([key, value]) => [key, typeof value === "string" ? value : JSON.stringify(value)]);
  if (task?.reference) rows.unshift([t("task-reference"), task.reference]);
  return rows.length > 0 && html`<section id="task"><h2>${t("task")}</h2><dl>${rows.map(row)}</dl></section>`;
}

/** @param {{ chat: Chat }} props */
export function Profile({ chat }) {
  const { name, email, attributes } = profileOf(chat);
  const all = [[t("context-customer"), name], [t("context-email"), email], ...Object.entries(attributes)];
  const rows = all.filter(([, value]) => value);
  return rows.length > 0 && html`<section id="profile"><h2>${t("customer")}</h2><dl>${rows.map(row)}</dl>
    <small class="unverified">${t("unverified")}</small></section>`;
}

/** @param {{ chat: Chat }} props Shows nothing for channels that cannot tell, or while the node does not answer. */
export function Connected({ chat }) {
  const [connected, setConnected] = useState(/** @type {boolean | null} */ (null));
  useEffect(() => {
    const stop = new AbortController();
    const ask = async () => {
      const asked = request(`conversations/${chat.conversation}/presence`, { signal: stop.signal });
      const answer = await asked.then((response) => response.json()).catch(() => ({}));
      if (!stop.signal.aborted) setConnected(answer.connected ?? null);
    };
    ask();
    const timer = setInterval(ask, PRESENCE_EVERY_MS);
    return () => (stop.abort(), clearInterval(timer));
  }, [chat.conversation]);
  return connected !== null && html`<span id="customer-presence" class="pill" role="status" data-connected=${String(connected)}
    data-state=${connected ? "live" : "offline"}>${connected ? t("customer-online") : t("customer-offline")}</span>`;
}

/** @param {{ chat: Chat }} props The note of whoever transferred the chat or invited this agent, until the agent writes. */
export function Handover({ chat }) {
  const { items } = chat;
  const arrival = items.findLastIndex((item) => ["assigned", "joined"].includes(item.kind) && isOwn(item.seat));
  const hasWritten = items.slice(arrival + 1).some((item) => ["agent", "whisper"].includes(item.kind) && isOwn(item.seat));
  if (arrival < 0 || hasWritten) return null;
  const note = items.slice(0, arrival).findLast((item) => ["whisper", "agent", "began"].includes(item.kind));
  if (note?.kind !== "whisper" || note.ai || !note.seat || !note.text) return null;
  return html`<div id="handover" role="note" tabindex="0"><b>${t("note-from", { name: agentName(note.seat, note.at) })}</b>
    <p><bdi>${richText(note.text)}</bdi></p></div>`;
}

/** @param {Chat} chat @returns {string[]} */
function tagsOf(chat) {
  if (chat.tagging && chat.tagging.n > chat.n) return chat.tagging.tags;
  return chat.items.findLast((item) => item.kind === "tags")?.tags ?? [];
}

/** Each request replaces all tags, so they go one after the other. */
let saving = Promise.resolve();

/** @param {Chat} chat @param {string[]} tags */
function setTags(chat, tags) {
  const tagging = (chat.tagging = { tags, n: Infinity });
  saving = saving.then(async () => {
    try {
      const response = await request(`conversations/${chat.conversation}/tags`, { method: "PUT", body: JSON.stringify({ tags }) });
      tagging.n = (await response.json()).n;
    } catch (problem) {
      tagging.n = 0;
      toast(t("failed", { why: whyText(/** @type {{ type?: string }} */ (problem).type) }));
    }
    update();
  });
  update();
}

/** @returns {string[]} Tags that were used in this browser, newest first. */
const recentTags = () => JSON.parse(stored(ownKey("tags")) ?? "[]");

/** @param {Chat} chat @param {HTMLInputElement} input Its tags, separated by commas, are added. */
function addTags(chat, input) {
  const added = input.value.split(/[,\uFF0C]/).map((tag) => tag.trim()).filter(Boolean);
  const tags = [...new Set([...tagsOf(chat), ...added])];
  if (tags.length > TAGS_MAX) return toast(t("tags-many", { most: TAGS_MAX }));
  if (added.some((tag) => !fitting(tag, TAG_BYTES_MAX).whole)) return toast(t("failure-too-long"));
  input.value = "";
  if (tags.length === tagsOf(chat).length) return;
  store(ownKey("tags"), JSON.stringify([...new Set([...added, ...recentTags()])].slice(0, SUGGESTIONS_MAX)));
  setTags(chat, tags);
}

/** @param {{ chat: Chat }} props */
export function Tags({ chat }) {
  const tags = tagsOf(chat);
  const input = () => /** @type {HTMLInputElement} */ (document.getElementById("tag"));
  /** @param {KeyboardEvent} event Enter and Esc here never answer an offer. */
  const onKey = (event) => {
    if (composing(event) || event.altKey || !["Enter", "Escape"].includes(event.key)) return;
    event.stopPropagation();
    if (event.key === "Escape") close();
  };
  /** @param {string} tag */
  const remove = (tag) => (setTags(chat, tagsOf(chat).filter((one) => one !== tag)), input().focus());
  /** @param {string} tag */
  const chip = (tag) => html`<li key=${tag}><bdi>${visibleName(tag)}</bdi><button class="plain" disabled=${chat.ended}
    aria-label=${t("tag-remove", { tag: visibleName(tag) })} onClick=${() => remove(tag)}>×</button></li>`;
  const suggestions = recentTags().filter((tag) => !tags.includes(tag));
  return html`<section id="tags"><h3>${t("tags")} <kbd>Alt G</kbd></h3>
    <ul class="chips">${tags.map(chip)}</ul>
    <form class="inline" onSubmit=${(/** @type {Event} */ event) => (event.preventDefault(), chat.ended || addTags(chat, input()))}>
      <input id="tag" list="recent-tags" autocomplete="off" readonly=${chat.ended} aria-label=${t("tag-add")}
        placeholder=${t("tag-add")} onKeyDown=${onKey} />
      <button class="quiet" disabled=${chat.ended}>${t("add")}</button></form>
    <datalist id="recent-tags">${suggestions.map((tag) => html`<option value=${tag} />`)}</datalist>
  </section>`;
}
