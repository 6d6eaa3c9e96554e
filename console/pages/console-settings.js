// The console's Settings section: its tabs, and which role sees which.

/// <reference path="../types.d.ts" />
import { html } from "./htm-preact.js";
import { may, session } from "./console-api.js";
import { Faq, Replies } from "./console-settings-answers.js";
import { Hours } from "./console-settings-hours.js";
import { People } from "./console-settings-people.js";
import { Queues, Skills } from "./console-settings-queues.js";
import { Audit, Channels, Status } from "./console-settings-system.js";
import { PolicyText } from "./console-settings-text.js";
import { Widget } from "./console-settings-widget.js";
import { t } from "./console-settings-words.js";

// The section is drawn with its styles, or without them if they cannot be fetched.
await new Promise((done) => {
  const href = new URL("console-settings.css", import.meta.url).href;
  document.head.append(Object.assign(document.createElement("link"), { rel: "stylesheet", href, onload: done, onerror: done }));
});

/** `kept` names the note on how the tab relates to the configuration file. */
const TABS = [
  { id: "people", view: People, read: "read_floor", write: "write_roster", kept: "people" },
  { id: "skills", view: Skills, read: "read_policy", write: "write_policy", kept: "policy" },
  { id: "queues", view: Queues, read: "read_policy", write: "write_policy", kept: "policy" },
  { id: "hours", view: Hours, read: "read_policy", write: "write_policy", kept: "policy" },
  { id: "replies", view: Replies, read: "read_floor", write: "write_roster", kept: "data" },
  { id: "faq", view: Faq, read: "read_policy", write: "write_policy", kept: "data" },
  { id: "widget", view: Widget, read: "read_floor", kept: "file" },
  { id: "policy", view: PolicyText, read: "read_policy", write: "write_policy", kept: "policy" },
  { id: "channels", view: Channels, read: "read_floor", kept: "file" },
  { id: "status", view: Status, read: "read_figures" },
  { id: "audit", view: Audit, read: "read_audit" },
];

/** @param {{route?: string}} props */
export function Settings({ route = "" }) {
  // The status and the audit log cover every tenant, so a user who is bound to one cannot read them.
  const tabs = TABS.filter((tab) => may(tab.read) && (!["status", "audit"].includes(tab.id) || session.me.tenant === null));
  const tab = tabs.find((one) => one.id === route.split("/").find(Boolean)) ?? tabs[0];
  if (!tab) return html`<p>${t("nothing-allowed")}</p>`;
  const writable = Boolean(tab.write && may(tab.write));
  // A demonstration has no configuration file.
  const [about, kept] = document.getElementById("demonstration")
    ? [t("demonstration"), t("kept-demonstration")]
    : [t("kept"), t(`kept-${tab.kept}`)];
  return html`<div class="settings" data-settings=${tab.id}>
    <nav class="tabs" aria-label=${t("tabs")}>
      ${tabs.map(({ id }) => html`<a href=${`#/settings/${id}`} data-tab=${id} aria-current=${id === tab.id ? "page" : undefined}>
        ${t(`tab-${id}`)}
      </a>`)}
    </nav>
    ${tab.write && !writable && html`<p class="hint" id="read-only">${t("read-only")}</p>`}
    <${tab.view} key=${`${session.tenant}/${tab.id}`} writable=${writable} />
    ${tab.kept && html`<aside class="kept" aria-label=${about}><b>${about}</b><p>${kept}</p></aside>`}
  </div>`;
}
