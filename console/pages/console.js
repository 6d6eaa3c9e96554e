// The console's shell: sign-in, navigation by role, tenant and language. Each section is loaded when it is first opened.

/// <reference path="../types.d.ts" />
import { chooseTenant, may, session, signIn, signOut } from "./console-api.js";
import { Problem, useAction, useLoad } from "./console-ui.js";
import { html, render } from "./htm-preact.js";
import { switchAddress } from "./session.js";
import { visibleName } from "./text.js";
import { chosen, firstLanguage, language, speak, t } from "./words.js";

/** @type {{name: string, needs: string, load: () => Promise<unknown>}[]} */
const SECTIONS = [
  { name: "live", needs: "read_floor", load: async () => (await import("./console-live.js")).Live },
  { name: "peak", needs: "simulate", load: async () => (await import("./console-peak.js")).Peak },
  { name: "reports", needs: "read_figures", load: async () => (await import("./console-reports.js")).Reports },
  { name: "conversations", needs: "read_transcripts", load: async () => (await import("./console-search.js")).Conversations },
  { name: "settings", needs: "read_policy", load: async () => (await import("./console-settings.js")).Settings },
];

const page = /** @type {HTMLElement} */ (document.getElementById("page"));
/** @type {unknown} */
let failure;

/** @param {{section: (typeof SECTIONS)[number], route: string}} props */
function Section({ section, route }) {
  const { data: View, error } = useLoad(section.load, []);
  if (error) return html`<${Problem} error=${error} />`;
  return View ? html`<${View} route=${route} />` : html`<p class="hint">${t("loading")}</p>`;
}

function TenantPicker() {
  /** @param {{currentTarget: HTMLSelectElement}} event */
  const change = (event) => {
    chooseTenant(event.currentTarget.value);
    // Ids in the address belong to the previous tenant.
    if (!location.hash.startsWith("#/settings")) location.hash = location.hash.split("/").slice(0, 2).join("/");
    draw();
  };
  return html`<select id="tenant" aria-label=${t("tenant")} value=${session.tenant} onChange=${change}>
    ${session.me.tenants.map((id) => html`<option value=${id}>${t("tenant-named", { id: String(id) })}</option>`)}</select>`;
}

function Console() {
  const { me } = session;
  const leaving = useAction();
  const [, name, ...rest] = location.hash.split("/");
  const allowed = SECTIONS.filter((one) => may(one.needs));
  const section = SECTIONS.find((one) => one.name === name) ?? allowed[0];
  document.title = section ? `${t(`section-${section.name}`)} · ${t("title")}` : t("title");
  const who = html`<bdi>${visibleName(me.login ?? me.name)}</bdi> · ${t(`role-${me.role}`)}`;
  let content = html`<p class="card" id="refused" role="alert">${t("refused")}
    ${me.role === "agent" && html` <a href="../desk/">${t("to-desk")}</a>`}</p>`;
  if (failure) content = html`<${Problem} error=${failure} /><button onClick=${() => location.reload()}>${t("retry")}</button>`;
  else if (section && allowed.includes(section)) {
    content = html`<${Section} key=${`${section.name} ${session.tenant}`} section=${section} route=${rest.join("/")} />`;
  }
  return html`<header class="top">
      <h1><img src="../console/icon.svg" alt="" width="24" height="24" />${t("title")}</h1>
      <nav aria-label=${t("sections")}>${allowed.map((one) => html`<a href=${`#/${one.name}`} data-section=${one.name}
        aria-current=${one === section ? "page" : undefined}>${t(`section-${one.name}`)}</a>`)}</nav>
      <div class="row">
        ${me.tenants.length > 1 && html`<${TenantPicker} />`}
        ${me.role && html`<span class="hint" id="me">
          ${switchAddress() ? html`<a id="switch" href=${switchAddress()} title=${t("switch")}>${who}</a>` : who}</span>`}
        <button id="language" onClick=${() => use(language() === "zh" ? "en" : "zh")}>${t("language")}</button>
        ${me.role && html`<button id="sign-out" onClick=${() => leaving.run(signOut)}>${t("sign-out")}</button>`}
      </div>
    </header>
    <main><${Problem} error=${leaving.error} />${content}</main>`;
}

function draw() {
  render(html`<${Console} />`, page);
}

/** @param {string} to */
async function use(to) {
  await speak("console", to);
  chosen(to);
  draw();
}

const signedIn = signIn().catch((error) => {
  failure = error;
  return error.problem?.status !== 401;
});
await speak("console", firstLanguage());
addEventListener("hashchange", () => (location.hash.startsWith("#token=") ? location.reload() : draw()));
if (await signedIn) draw();
