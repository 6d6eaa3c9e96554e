// Builds the script tag that puts the chat on a site. It stores nothing: every choice is in the tag.

/// <reference path="../types.d.ts" />
import { html, useState } from "./htm-preact.js";
import { api, base } from "./console-api.js";
import { Problem, useLoad } from "./console-ui.js";
import { Check, Copy, Field, binder } from "./console-settings-forms.js";
import { readPolicy } from "./console-settings-policy.js";
import { queueLabel } from "./console-settings-queues.js";
import { t } from "./console-settings-words.js";

/** @typedef {import("./console-settings-forms.js").Json} Json */

const FIRST_COLOR = "#08677d";

/** @param {string} value */
const escaped = (value) => value.replace(/[&"<>]/g, (letter) => `&#${letter.charCodeAt(0)};`);

/** @param {string} inbox @param {Json} choices */
function snippetOf(inbox, { lang, color, theme, position, queue, name, email, silent }) {
  const preChat = [name && "name", email && "email"].filter(Boolean).join(",");
  const data = Object.entries({ inbox, lang, color, theme, position, queue, "pre-chat": preChat, sound: silent && "off" });
  const attributes = data.filter(([, value]) => value).map(([key, value]) => ` data-${key}="${escaped(value)}"`);
  return `<script src="${escaped(base)}widget.js"${attributes.join("")} async></script>`;
}

async function read() {
  const [{ channels }, policy] = await Promise.all([api("GET", "~/channels"), readPolicy()]);
  return { inboxes: channels.filter((/** @type {Json} */ one) => one.kind === "web"), policy: policy.document };
}

export function Widget() {
  const { data, error } = useLoad(read, []);
  const [choices, setChoices] = useState(/** @type {Json} */ ({}));
  if (!data) return html`<${Problem} error=${error} />`;
  /** @type {{inboxes: Json[], policy: Json}} */
  const { inboxes, policy } = data;
  const inbox = inboxes.find((one) => one.name === choices.inbox) ?? inboxes[0];
  if (!inbox) return html`<p>${t("no-inbox")}</p>`;
  const bind = binder(choices, setChoices);
  /** @param {string[]} codes */
  const options = (codes) => [["", t("default")], ...codes.map((code) => [code, t(`choice-${code}`)])];
  const queues = policy.queue.map((/** @type {Json} */ one) => [one.name, queueLabel(policy, one.name)]);
  /** @type {string[]} */
  const origins = inbox.origins;
  return html`<div class="card editor">
      <h2>${t("widget-title")}</h2>
      <div class="fields">
        <${Field} label=${t("inbox")} options=${inboxes.map((one) => [one.name, one.name])} ...${bind("inbox")}
          value=${inbox.name} />
        <${Field} label=${t("queue")} options=${[["", t("default")], ...queues]} ...${bind("queue")} />
        <${Field} label=${t("widget-language")} options=${options(["en", "zh"])} ...${bind("lang")} />
        <${Field} label=${t("theme")} options=${options(["light", "dark", "auto"])} ...${bind("theme")} />
        <${Field} label=${t("position")} options=${options(["right", "left"])} ...${bind("position")} />
        <${Field} label=${t("color")} type="color" ...${bind("color")} value=${choices.color ?? FIRST_COLOR} />
      </div>
      <div class="actions">
        <${Check} label=${t("pre-chat-name")} ...${bind("name")} />
        <${Check} label=${t("pre-chat-email")} ...${bind("email")} />
        <${Check} label=${t("silent")} ...${bind("silent")} />
      </div>
      <${Copy} id="snippet" label=${t("snippet")} text=${snippetOf(inbox.name, choices)} />
    </div>
    <div class="card editor" id="origins">
      <h2>${t("origins")}</h2>
      ${origins.length === 0 && html`<p>${t("origins-none")}</p>`}
      ${origins.includes("*") ? html`<p>${t("origins-any")}</p>` : origins.map((origin) => html`<code>${origin}</code>`)}
      ${!document.getElementById("demonstration") &&
        html`<p class="hint">${t("origins-hint", { table: "[[tenant.inbox]]", allow: "[tenant.inbox.allow]" })}</p>`}
    </div>`;
}
