// Signing in: with a password or single sign-on, by invitation, as the first administrator, or while changing a password.
//
// Each way ends with a token, which goes to the desk or the console in the address's fragment. Somebody with several tenants or
// roles chooses one first, and the tab keeps what it needs to choose again.

/// <reference path="../types.d.ts" />
import { html, render } from "./htm-preact.js";
import { SWITCHING } from "./session.js";
import { chosen, firstLanguage, language, speak, t } from "./words.js";

/** @typedef {"password" | "change" | "invitation" | "first" | "enrol" | "code" | "choose"} Mode */
/** @typedef {{ tenant: number | null, tenant_name: string | null, role: string }} Membership */
/** @typedef {{ token: string, role: string, tenant: number | null, switch_token?: string | null, memberships?: Membership[] }} Session */
/** @typedef {{ secret: string, qr: { size: number, path: string } }} Totp What an authenticator app needs. */
/** @typedef {{ id: string, args?: object, field?: string }} Failure A message's key, and the field to correct. */

const PASSWORD_BYTES_MIN = 10;
const PASSWORD_BYTES_MAX = 128;
const LOGIN = /^[a-z0-9._@+-]{1,58}$/i;
/** @type {Record<Mode, string[]>} */
const FIELDS = {
  password: ["login", "password"],
  change: ["login", "password", "new", "repeat"],
  invitation: ["new", "repeat"],
  first: ["login", "new", "repeat"],
  enrol: ["login", "password"],
  code: ["code"],
  choose: [],
};
/** @type {Record<string, string>} */
const AUTOCOMPLETE = { login: "username", password: "current-password", new: "new-password", repeat: "new-password", code: "one-time-code" };

/**
 * `pending` is the sign-in that waits for its one-time code.
 * @type {{ mode: Mode, invitation?: string, failure?: Failure, isBusy?: boolean, singleSignOn?: string, offersTotp?: boolean,
 *   pending?: object, totp?: Totp, session?: Session }}
 */
const state = { mode: "password" };

/** @param {string} path */
const api = (path) => new URL(`../v1/auth/${path}`, location.href);

/** Takes the secrets out of the address. The tab's history entry keeps an invitation, so that a reload does not lose it. */
function readAddress() {
  const given = new URLSearchParams(location.hash.slice(1));
  const [invitation, token] = [given.get("invitation"), given.get("token")];
  if (invitation) remember({ mode: given.get("first") === "1" ? "first" : "invitation", invitation });
  else remember((!location.hash && history.state) || { mode: given.has("change") ? "change" : "password" });
  if (given.has("ended")) state.failure = { id: "error-ended" };
  if (token) returnFromProvider(token, given.get("switch_token"));
  else if (given.has("switch") || state.mode === "choose") chooseAgain();
}

/** @param {string} path @param {object} body @param {string} [token] */
function post(path, body, token) {
  const headers = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) };
  return fetch(api(path), { method: "POST", headers, body: JSON.stringify(body) });
}

/** Reads the session that the tab switches from, after replacing it if one is given. @param {Session | null} [session] */
function kept(session) {
  try {
    if (session === null) sessionStorage.removeItem(SWITCHING);
    else if (session) sessionStorage.setItem(SWITCHING, JSON.stringify({ ...session, memberships: undefined }));
    return /** @type {Session | null} */ (JSON.parse(sessionStorage.getItem(SWITCHING) ?? "null"));
  } catch {
    return null;
  }
}

/** @param {Session} session */
function signedIn(session) {
  kept(session.switch_token ? session : null);
  if (!session.switch_token) return enter(session);
  remember({ mode: "choose" });
  Object.assign(state, { session, isBusy: false });
  begin();
}

/** @param {Session | null} session */
async function chooseAgain(session = kept()) {
  remember({ mode: "password" });
  if (!session) return;
  try {
    const answer = await post("memberships", { switch_token: session.switch_token }, session.token);
    if (answer.ok) return signedIn({ ...session, ...(await answer.json()) });
    if (answer.status === 401) kept(null);
    fail(answer.status === 401 ? { id: "error-switch" } : explain(answer.status, {}));
  } catch {
    fail({ id: "error-network" });
  }
}

/** Leaves no usable session behind in the tab. An agent's is only forgotten: ending it would close their other desks. */
async function leave() {
  const { session } = state;
  kept(null);
  state.session = undefined;
  if (session?.role === "agent") sessionStorage.removeItem("tidegate.desk.token");
  else if (session) await post("sign-out", {}, session.token).catch(() => {});
}

/** @param {Membership} membership */
async function choose({ tenant, role }) {
  const { session, isBusy } = state;
  if (!session || isBusy) return;
  if (session.tenant === tenant && session.role === role) return enter(session);
  state.isBusy = true;
  try {
    const answer = await post("switch", { switch_token: session.switch_token, tenant: tenant ?? undefined, role }, session.token);
    if (!answer.ok) return fail(answer.status === 401 ? { id: "error-switch" } : explain(answer.status, {}));
    const next = await answer.json();
    await leave();
    kept(next);
    enter(next);
  } catch {
    fail({ id: "error-network" });
  }
}

/** @param {{ mode: Mode, invitation?: string }} step */
function remember(step) {
  history.replaceState(step, "", location.pathname + location.search);
  Object.assign(state, { invitation: undefined, failure: undefined, pending: undefined, totp: undefined }, step);
}

/**
 * Single sign-on comes back here, because only the token's role says which page is the right one.
 * @param {string} token
 * @param {string | null} switch_token
 */
async function returnFromProvider(token, switch_token) {
  state.isBusy = true;
  try {
    const answer = await fetch(api("me"), { headers: { authorization: `Bearer ${token}` } });
    if (!answer.ok) return fail({ id: "error-single-sign-on" });
    const { role, tenant } = await answer.json();
    await (switch_token ? chooseAgain : signedIn)({ token, role, tenant, switch_token });
  } catch {
    fail({ id: "error-network" });
  }
}

/** @param {{ token: string, role: string }} session */
function enter({ token, role }) {
  const fragment = `#token=${encodeURIComponent(token)}`;
  const search = new URLSearchParams(location.search).has("lang") ? `?lang=${language()}` : "";
  location.replace(role === "agent" ? `../desk/${search}${fragment}&session=1` : `../console/${search}${fragment}`);
}

/** An invitation ends with its login, in hexadecimal. @param {string} invitation */
const loginIn = (invitation) => invitation.slice(64).replace(/../g, (byte) => String.fromCharCode(parseInt(byte, 16)));

/** @param {Failure} failure */
function fail(failure) {
  Object.assign(state, { failure, isBusy: false });
  draw();
  const field = document.getElementById(failure.field ?? "");
  if (!(field instanceof HTMLInputElement)) return;
  field.focus();
  field.select();
}

/** What can be told without asking the node. @param {Record<string, string>} values @returns {Failure | undefined} */
function check(values) {
  const empty = FIELDS[state.mode].find((field) => !values[field]);
  if (empty) return { id: "error-empty", field: empty };
  if (state.mode === "first" && !LOGIN.test(values.login)) return { id: "error-login", field: "login" };
  if (!FIELDS[state.mode].includes("new")) return undefined;
  const bytes = new TextEncoder().encode(values.new).length;
  if (bytes < PASSWORD_BYTES_MIN) return { id: "error-short", field: "new" };
  if (bytes > PASSWORD_BYTES_MAX) return { id: "error-long", field: "new" };
  return values.new === values.repeat ? undefined : { id: "error-differs", field: "repeat" };
}

/** @param {number} status @param {{ type?: string, field?: string, retry_after_ms?: number }} problem @returns {Failure} */
function explain(status, { type, field, retry_after_ms = 60_000 }) {
  if (type?.endsWith("weak-password")) return { id: "error-weak", field: "new" };
  if (type?.endsWith("code-required")) return { id: "error-code", field: "code" };
  if (status === 429) return { id: "error-rate", args: { seconds: Math.max(1, Math.ceil(retry_after_ms / 1_000)) } };
  if (status >= 500) return { id: "error-server" };
  if (status === 403) return { id: "error-forbidden" };
  if (!state.invitation) return { id: "error-refused", field: "password" };
  if (status === 409) return { id: "error-taken", field: "login" };
  return field === "/login" ? { id: "error-login", field: "login" } : { id: "error-invitation" };
}

/** @param {SubmitEvent & { currentTarget: HTMLFormElement }} event */
async function submit(event) {
  event.preventDefault();
  if (state.isBusy) return;
  const values = Object.fromEntries([...event.currentTarget.querySelectorAll("input")].map((input) => [input.id, input.value]));
  values.login &&= values.login.trim();
  const mistake = check(values);
  if (mistake) return fail(mistake);
  const { invitation } = state;
  const { login, password } = values;
  const signIn = state.pending ?? { login, password, new_password: values.new, set_up_totp: state.mode === "enrol" || undefined };
  const body = invitation ? { invitation, login, password: values.new } : { ...signIn, code: values.code };
  Object.assign(state, { failure: undefined, isBusy: true });
  draw();
  try {
    const answer = await post(invitation ? "invitation" : "password", body);
    if (answer.ok) return signedIn(await answer.json());
    const problem = await answer.json().catch(() => ({}));
    if (state.pending || !problem.type?.endsWith("code-required")) return fail(explain(answer.status, problem));
    // An invitation is used up by now, and its password is set. A reload starts again from the password.
    remember({ mode: "password" });
    const pending = invitation ? { login: login ?? loginIn(invitation), password: values.new } : signIn;
    Object.assign(state, { mode: "code", pending, totp: problem.totp, isBusy: false });
    begin();
  } catch {
    fail({ id: "error-network" });
  }
}

/** @param {{ field: string }} props */
function Field({ field }) {
  const hasHint = field === "new" || (field === "login" && state.mode === "first");
  const isWrong = state.failure?.field === field;
  const described = [isWrong && "failure", hasHint && `${field}-hint`].filter(Boolean).join(" ");
  return html`<label for=${field}>${t(`field-${field}`)}</label>
    <input id=${field} name=${field} type=${["login", "code"].includes(field) ? "text" : "password"}
      autocomplete=${AUTOCOMPLETE[field]} inputmode=${field === "code" ? "numeric" : undefined} required
      autocapitalize="none" spellcheck=${false} aria-invalid=${isWrong} aria-describedby=${described || undefined} />
    ${hasHint && html`<small id=${`${field}-hint`}>${t(`hint-${field}`)}</small>`}`;
}

/** @param {{ totp: Totp }} props */
function SetUp({ totp: { secret, qr } }) {
  const side = qr.size + 8;
  return html`<p>${t("lead-set-up")}</p>
    <svg id="qr" role="img" aria-label=${t("qr")} viewBox=${`-4 -4 ${side} ${side}`} shape-rendering="crispEdges"><path d=${qr.path} /></svg>
    <p>${t("secret")} <code id="secret">${secret.replace(/.{4}(?=.)/g, "$& ")}</code></p>`;
}

function Memberships() {
  /** @param {Membership} one */
  const team = ({ tenant, tenant_name }) => tenant_name ?? (tenant ? t("team", { id: String(tenant) }) : t("all-teams"));
  return html`<div id="memberships">
      ${state.session?.memberships?.map((one) => html`<button data-tenant=${one.tenant} data-role=${one.role} onClick=${() => choose(one)}>
        <bdi>${team(one)}</bdi><small>${t(`role-${one.role}`)}</small></button>`)}
    </div>
    <div id="failure" role="alert">${state.failure && t(state.failure.id, state.failure.args)}</div>`;
}

function Page() {
  const { mode, failure, isBusy, singleSignOn } = state;
  const isPlain = mode === "password";
  /** @param {Mode} to */
  const go = (to) => () => {
    if (mode === "choose") leave();
    remember({ mode: to });
    begin();
  };
  return html`<main data-mode=${mode}>
    <header>
      <img src="../console/icon.svg" alt="" width="36" height="36" /><b>${t("product")}</b>
      <button class="plain" id="language" onClick=${() => use(language() === "zh" ? "en" : "zh")}>${t("language")}</button>
    </header>
    <h1>${t(`title-${mode}`)}</h1>
    ${state.totp ? html`<${SetUp} totp=${state.totp} />` : !isPlain && html`<p>${t(`lead-${mode}`)}</p>`}
    ${isPlain && singleSignOn && html`<a id="single-sign-on" href=${singleSignOn}>${t("single-sign-on")}</a>`}
    ${mode === "choose" ? html`<${Memberships} />` : html`<form key=${mode} novalidate aria-busy=${Boolean(isBusy)} onSubmit=${submit}>
      ${FIELDS[mode].map((field) => html`<${Field} key=${field} field=${field} />`)}
      <div id="failure" role="alert">${failure && t(failure.id, failure.args)}</div>
      <button id="submit">${isBusy ? t("busy") : t(`submit-${mode}`)}</button>
    </form>`}
    <button class="plain" id="other" onClick=${go(isPlain ? "change" : "password")}>${isPlain ? t("title-change") : t("back")}</button>
    ${isPlain && state.offersTotp && html`<button class="plain" id="enrol" onClick=${go("enrol")}>${t("title-enrol")}</button>`}
    ${!state.invitation && mode !== "choose" && html`<p id="forgotten">${mode === "code" ? t("lost-app") : t("forgotten")}</p>`}
  </main>`;
}

let hasWords = false;
function draw() {
  if (!hasWords) return;
  document.title = `${t(`title-${state.mode}`)} · ${t("product")}`;
  render(html`<${Page} />`, /** @type {Element} */ (document.getElementById("page")));
}

function begin() {
  draw();
  const first = document.querySelector("input, #memberships button");
  if (first instanceof HTMLElement) first.focus();
}

/** @param {string} to */
async function use(to) {
  await speak("sign-in", to);
  chosen(to);
  // Choosing a language may rewrite the history entry.
  history.replaceState({ mode: state.pending ? "password" : state.mode, invitation: state.invitation }, "");
  hasWords = true;
  draw();
}

async function offerSingleSignOn() {
  const methods = await fetch(api("methods")).then((answer) => answer.json()).catch(() => ({}));
  state.offersTotp = methods.totp === "optional";
  if (methods.oidc) state.singleSignOn = `..${methods.oidc.start}?${new URLSearchParams({ return: location.pathname })}`;
}

readAddress();
addEventListener("hashchange", () => (readAddress(), begin()));
await offerSingleSignOn();
await use(firstLanguage());
begin();
