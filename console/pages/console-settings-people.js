// Agents, and the users who sign in with a password: forms, invitations and resets.

/// <reference path="../types.d.ts" />
import { html, useState } from "./htm-preact.js";
import { api, base, may, query, session, unchanged } from "./console-api.js";
import { Problem, Table, useAction, useLoad } from "./console-ui.js";
import { Check, Confirm, Copy, EditButton, Editor, Failure, Field, Levels, Refusal } from "./console-settings-forms.js";
import { actionColumn, binder, column, usePages } from "./console-settings-forms.js";
import { readPolicy } from "./console-settings-policy.js";
import { t, timeText } from "./console-settings-words.js";
import { visibleName } from "./text.js";

/** @typedef {import("./console-settings-forms.js").Json} Json */
/** @typedef {{login: string, link: string, expires_ms: number}} Invitation */
/** @typedef {(invitation?: Invitation) => unknown} Saved */

const STAFF_ROLES = ["supervisor", "operator", "planner", "viewer", "admin"];
const LOGIN_PATTERN = "[a-zA-Z0-9._@+\\-]{1,58}";
const DEFAULT_UNITS = 3;

/** A login may belong to several tenants. @param {Json} user */
const userPath = ({ login, tenant }) => `v1/${tenant ? `tenants/${tenant}/` : ""}users/${encodeURIComponent(login)}`;
/** @returns {Promise<Json[]>} */
const readUsers = async () => (may("manage_tokens") ? (await api("GET", "v1/users")).users : []);
/** @param {Json} user */
const isHere = (user) => String(user.tenant) === String(session.tenant);

async function readAgents() {
  /** @type {Json[]} */
  const agents = [];
  for (let after = ""; after !== null; ) {
    const page = await api("GET", `~/agents?${query({ max: 1000, after })}`);
    agents.push(...page.agents);
    after = page.next;
  }
  return agents;
}

/** @returns {Promise<string>} A seat that nobody has or had. */
async function freeSeat() {
  return (await api("GET", "~/agents?max=1")).unused_seat;
}

/** Writing a user replaces one of the same login, so a new login is checked first. @param {string} login */
async function assertFree(login) {
  if ((await readUsers()).some((user) => user.login === login && (user.tenant === null || isHere(user)))) {
    throw new Refusal("login-taken", { login });
  }
}

/** Also clears the user's password. @param {Json} user @returns {Promise<Invitation>} */
async function invite({ login, tenant, etag }) {
  const { invitation, expires_ms } = await api("POST", `${userPath({ login, tenant })}/invitation`, {}, etag ? unchanged(etag) : {});
  return { login, expires_ms, link: `${base}sign-in/#invitation=${invitation}` };
}

/** @param {{agent: Json, user: Json, skills: string[], saved: Saved, close: () => void}} props */
function AgentEditor({ agent, user, skills, saved, close }) {
  const [draft, setDraft] = useState(/** @type {Json} */ ({ ...agent, login: "" }));
  // What a failed save has already created, so that the next one does not create it twice.
  const [made] = useState({ seat: agent.seat, etag: agent.etag, login: "" });
  const bind = binder(draft, setDraft);
  async function save() {
    const login = draft.login?.toLowerCase();
    if (login && login !== made.login) await assertFree(login);
    const seat = made.seat ?? (await freeSeat());
    const { name, units, cost_ms, disabled } = draft;
    const profile = { name: name.trim(), skills: draft.skills, units: Number(units), cost_ms, disabled };
    await api("PUT", `~/agents/${seat}`, profile, unchanged(made.etag));
    made.seat = seat;
    if (!login) return saved();
    const member = { login, tenant: session.tenant };
    try {
      if (login !== made.login) await api("PUT", userPath(member), { role: "agent", seat }, unchanged());
      made.login = login;
    } finally {
      made.etag = (await api("GET", `~/agents/${seat}`)).etag;
    }
    return saved(await invite(member));
  }
  return html`<${Editor} title=${agent.seat ? t("agent-title", { name: agent.name }) : t("add-agent")} save=${save} close=${close}>
    <div class="fields">
      <${Field} label=${t("person-name")} required bytes=${64} ...${bind("name")} />
      <${Field} label=${t("units")} hint=${t("units-hint")} type="number" min="1" max="64" required ...${bind("units")} />
      ${may("manage_tokens") && !user && html`<${Field} label=${t("login-optional")} hint=${t("login-hint")}
        pattern=${LOGIN_PATTERN} ...${bind("login")} />`}
    </div>
    <${Levels} label=${t("tab-skills")} skills=${skills} ...${bind("skills")} />
    ${agent.seat && html`<${Check} label=${t("disable")} ...${bind("disabled")} />`}
  <//>`;
}

/** @param {{user: Json, saved: Saved, close: () => void}} props */
function StaffEditor({ user, saved, close }) {
  const [draft, setDraft] = useState(user);
  const [made] = useState({ seat: user.seat, login: user.login, tenant: user.tenant, etag: user.etag });
  const bind = binder(draft, setDraft);
  const needsSeat = draft.role === "supervisor" && !user.seat;
  async function save() {
    const login = draft.login.toLowerCase();
    if (login !== made.login) await assertFree(login);
    if (needsSeat && !made.seat) {
      // A save that is going to be refused must not leave an agent behind.
      const now = made.etag && (await readUsers()).find((one) => one.login === login && one.tenant === made.tenant);
      if (made.etag && now?.etag !== made.etag) throw new Refusal("changed");
      const seat = await freeSeat();
      await api("PUT", `~/agents/${seat}`, { name: draft.name?.trim() || login, skills: {}, units: DEFAULT_UNITS }, unchanged());
      made.seat = seat;
    }
    // An administrator reaches as far as the one who appoints them. A seat belongs to a tenant.
    const tenant = draft.role === "admin" ? (session.me.tenant ?? undefined) : Number(session.tenant);
    const body = { role: draft.role, other_roles: user.other_roles, seat: (tenant && made.seat) ?? undefined };
    // Only the path without a tenant moves a user to another.
    const stays = !made.etag || made.tenant === tenant;
    const [path, sent] = stays ? [userPath({ login, tenant }), body] : [userPath({ login }), { ...body, tenant }];
    const written = await api("PUT", path, sent, unchanged(made.etag));
    Object.assign(made, { login, tenant: written.tenant, etag: written.etag });
    return saved(user.login ? undefined : await invite({ login, tenant }));
  }
  return html`<${Editor} title=${user.login ? t("user-title", { login: user.login }) : t("add-staff")} save=${save} close=${close}>
    <div class="fields">
      <${Field} label=${t("login")} hint=${t("login-hint")} required pattern=${LOGIN_PATTERN} disabled=${Boolean(user.login)}
        ...${bind("login")} />
      <${Field} label=${t("role")} hint=${t(`may-${draft.role}`)} options=${STAFF_ROLES.map((role) => [role, t(`role-${role}`)])}
        ...${bind("role")} />
      ${needsSeat && html`<${Field} label=${t("person-name")} hint=${t("supervisor-seat")} bytes=${64} ...${bind("name")} />`}
    </div>
  <//>`;
}

/** @param {Json} user */
function signInText(user) {
  if (user.has_password) return user.has_totp ? t("has-totp") : t("has-password");
  return user.invited_until_ms ? t("invited", { until: timeText(user.invited_until_ms) }) : t("not-invited");
}

async function readPeople() {
  const [agents, users, policy] = await Promise.all([readAgents(), readUsers(), readPolicy().catch(() => null)]);
  const bySeat = new Map(users.filter((user) => isHere(user) && user.seat).map((user) => [user.seat, user]));
  const order = new Intl.Collator(undefined, { numeric: true });
  agents.sort((one, other) => order.compare(one.name, other.name));
  const seats = new Set(agents.map((agent) => agent.seat));
  return {
    agents: agents.map((agent) => ({ ...agent, user: bySeat.get(agent.seat) })),
    // An agent's user whose seat is gone is listed too: it could not be removed otherwise.
    staff: users.filter((user) => (user.tenant === null || isHere(user)) && (user.role !== "agent" || !seats.has(user.seat))),
    skills: policy?.document.skills ?? [],
  };
}

/** @param {Json} user */
const removeUser = (user) => api("DELETE", userPath(user), undefined, unchanged(user.etag));

/** Removes an agent with their login. A member of staff keeps the login and loses the seat. @param {Json} agent */
async function removeAgent({ seat, etag, user }) {
  await api("DELETE", `~/agents/${seat}`, undefined, unchanged(etag));
  if (!user) return;
  const [role, ...other_roles] = [user.role, ...user.other_roles].filter((one) => one !== "agent");
  await (role ? api("PUT", userPath(user), { role, other_roles }, unchanged(user.etag)) : removeUser(user));
}

/** @param {{writable: boolean}} props */
export function People({ writable }) {
  const { data, error, reload } = useLoad(readPeople, []);
  const [open, setOpen] = useState(/** @type {{agent?: Json, user?: Json} | null} */ (null));
  const [invitation, setInvitation] = useState(/** @type {Invitation | undefined} */ (undefined));
  const action = useAction();
  const agents = usePages("agents", data?.agents ?? [], (row) => [row.name, row.user?.login, ...Object.keys(row.skills)].join(" "));
  if (!data) return html`<${Problem} error=${error} />`;
  /** @type {Saved} */
  const saved = (made) => {
    setInvitation(made);
    if (made) scrollTo(0, 0);
    return reload();
  };
  const editing = { saved, close: () => setOpen(null) };
  if (open?.agent) return html`<${AgentEditor} agent=${open.agent} user=${open.agent.user} skills=${data.skills} ...${editing} />`;
  if (open?.user) return html`<${StaffEditor} user=${open.user} ...${editing} />`;

  /** @param {Json} user */
  const isOther = (user) => user && user.login !== session.me.login;
  /** @param {Json} user */
  const reset = ({ login, tenant, has_password, etag }) => html`<${Confirm} data-reset=${login}
    label=${has_password ? t("reset") : t("invite-again")} question=${has_password ? t("ask-reset", { login }) : t("ask-invite")}
    act=${() => action.run(() => invite({ login, tenant, etag }).then(saved))} />`;
  /** @param {string} id @param {string} question @param {() => Promise<unknown>} act */
  const remove = (id, question, act) => html`<${Confirm} data-remove=${id} label=${t("remove")} question=${question}
    act=${() => action.run(() => act().finally(() => saved()))} />`;
  const agentColumns = [
    column(t("person-name"), (row) => html`<bdi data-agent=${row.seat}>${visibleName(row.name)}</bdi>
      ${row.disabled && html`<em>${t("disabled")}</em>`}`),
    column(t("seat"), (row) => row.seat),
    column(t("tab-skills"), (row) => Object.entries(row.skills).map(([skill, level]) => `${skill} ${level}`).join(", ")),
    column(t("units"), (row) => row.units),
    may("manage_tokens") &&
      column(t("login"), ({ user }) => user && html`${user.login}<div class="hint">${signInText(user)}</div>`),
    writable && actionColumn((agent) => html`<${EditButton} id=${agent.seat} writable open=${() => setOpen({ agent })} />
      ${agent.user?.role === "agent" && reset(agent.user)}
      ${remove(agent.seat, t("ask-remove-agent", { name: agent.name }), () => removeAgent(agent))}`),
  ];
  const staffColumns = [
    column(t("login"), (row) => row.login),
    column(t("role"), (row) => t(`role-${row.role}`)),
    column(t("seat"), (row) => row.seat),
    column(t("sign-in"), signInText),
    actionColumn((user) => isOther(user) && html`
      ${user.role !== "agent" && html`<${EditButton} id=${user.login} writable open=${() => setOpen({ user })} />`} ${reset(user)}
      ${remove(user.login, t("ask-remove", { name: user.login }), () => removeUser(user))}`),
  ];
  const newAgent = () => setOpen({ agent: { skills: {}, units: DEFAULT_UNITS } });
  const newUser = () => setOpen({ user: { role: "supervisor" } });
  return html`${invitation && html`<div class="card editor" data-invited=${invitation.login}>
      <${Copy} id="invitation" label=${t("invitation", { login: invitation.login })} text=${invitation.link} />
      <p class="hint">${t("invitation-hint", { until: timeText(invitation.expires_ms) })}</p>
    </div>`}
    <div class="bar">
      ${agents.search}
      ${writable && html`<button class="primary" id="add" onClick=${newAgent}>${t("add-agent")}</button>`}
      ${may("manage_tokens") && html`<button id="add-staff" onClick=${newUser}>${t("add-staff")}</button>`}
    </div>
    <${Failure} error=${action.error ?? error} />
    <${Table} caption=${t("agents")} columns=${agentColumns.filter(Boolean)} rows=${agents.rows} />
    ${agents.pager}
    ${may("manage_tokens") && html`<${Table} caption=${t("staff")} columns=${staffColumns} rows=${data.staff} />`}`;
}
