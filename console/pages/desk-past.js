// A customer's other conversations, as far as he proved that they are his: each in its own order, under its channel's name.
//
// They are read when somebody looks, and never pushed; an item of the served conversation says that there are others now. What may
// be read the node decides at every question: what it refuses is gone from here, too.

import { html } from "./htm-preact.js";
import { seat, update } from "./desk.js";
import { withMails } from "./desk-mail.js";
import { written } from "./desk-order.js";
import { Item } from "./desk-view.js";
import { visibleName } from "./text.js";
import { clockText, dayText, t } from "./words.js";

/** Items that the node gives at once. */
const PAGE = 100;

async function ask(chat, more = {}) {
  const url = new URL("../v1/desk/history", location);
  for (const [name, value] of Object.entries({ conversation: chat.conversation, ...more })) url.searchParams.set(name, value);
  const answer = await fetch(url, { headers: { authorization: `Bearer ${seat.token}` } });
  if (!answer.ok) throw new Error(answer.status);
  return answer.json();
}

async function look(chat) {
  const turn = (chat.looks = {});
  const { others } = await ask(chat).catch(() => ({ others: [] }));
  // An answer that a later question overtook may show what is no longer his.
  if (turn !== chat.looks) return;
  // What was read, or is being read, stays open as long as it is his.
  const before = new Map(chat.past.map((one) => [one.conversation, one]));
  chat.past = others.map((one) => Object.assign(before.get(one.conversation) ?? {}, one));
  update();
}

async function further(chat, one) {
  const until = one.from ?? one.n;
  const from = Math.max(0, until - PAGE);
  try {
    const { items } = await ask(chat, { of: one.conversation, after: from });
    one.items = [...items.filter((item) => item.n <= until), ...(one.items ?? [])];
    one.from = from;
    update();
  } catch {
    look(chat);
  }
}

/** What stands above the words of a chat that is being served. */
export function Past({ chat }) {
  if (chat.wrapUntil || chat.ended) return null;
  const news = chat.items.filter((item) => item.kind === "linked" || item.kind === "unlinked").length;
  if (chat.news !== news) {
    Object.assign(chat, { news, past: chat.past ?? [] });
    look(chat);
  }
  return chat.past.map(
    (one) => html`<li class="past" key=${one.conversation} data-past=${one.conversation} data-channel=${one.channel}>
      <h3><bdi>${visibleName(one.channel ?? "")}</bdi> ${one.at && html`<time>${dayText(one.at)} ${clockText(one.at)}</time> `}<small>${one.by.map((by) => t(`known-${by}`)).join(", ")}</small></h3>
      ${(one.from ?? one.n) > 0 && html`<button class="quiet" onClick=${() => further(chat, one)}>${one.items ? t("earlier") : t("past-read", { count: one.n })}</button>`}
      ${one.items && html`<ol>${withMails(written(one.items)).map((item, at, all) => [newDay(all[at - 1], item), html`<${Item} key=${item.n} item=${item} />`])}</ol>`}
    </li>`,
  );
}

function newDay(before, item) {
  const day = dayText(item.at);
  return before && dayText(before.at) === day ? null : html`<li class="event" key=${`day-${item.n}`}>${day}</li>`;
}
