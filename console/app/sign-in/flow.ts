// The steps of signing in, and their requests. Each way ends with a saved sign-in, which the workplace opens.

import { signal } from "@preact/signals";
import { anonymous, ApiError, base, client, linkBase, ok, type Problem, type Schemas } from "../api/client";
import { endSession, holderOf, isRefusal } from "../api/renewal";
import { announceSignOut, asked, forgetSignIn, rememberAsked, type SavedSignIn, savedSignIn, saveSignIn } from "../api/saved";
import { FROM_ABROAD } from "../api/session";
import { language } from "../lib/language";
import { hasStorage, tabStore } from "../lib/storage";
import { freshId } from "../lib/text";
import { check, type Choice, choicesOf, destination, explain, type Failure, loginIn, type Mode, type Values } from "./rules";

/** What an authenticator app needs. */
export interface Totp {
  secret: string;
  qr: { size: number; path: string };
}

/** The part of a step that the tab's history entry keeps, so that a reload does not lose it. */
interface Place {
  mode: Mode;
  invitation?: string;
  /** The person came from the workplace, and stays signed in if they go back. */
  isSwitching?: boolean;
}

interface Step extends Place {
  failure?: Failure;
  isBusy?: boolean;
  /** The sign-in that waits for its one-time code. */
  pending?: Schemas["SignIn"];
  totp?: Totp;
  choices?: Choice[];
  /** The login or address that a reset was asked for. */
  sentFor?: string;
}

export const step = signal<Step>({ mode: "password" });

const update = (change: Partial<Step>): void => void (step.value = { ...step.peek(), ...change });
const fail = (failure: Failure): void => update({ failure, isBusy: false });
const problemOf = (error: unknown): Problem => (error instanceof ApiError ? error.problem : {});
const failSwitch = (error: unknown): void => fail(isRefusal(error) ? { id: "error-switch" } : explain(problemOf(error), false));
const clientOf = (saved: SavedSignIn) => client(() => saved.staff ?? saved.desk);

/** It also takes any secret out of the address. */
function go(place: Place): void {
  history.replaceState(place, "", location.pathname + location.search);
  step.value = place;
}

export function readAddress(): void {
  const given = new URLSearchParams(location.hash.slice(1));
  const [invitation, token, next] = [given.get("invitation"), given.get("token"), new URLSearchParams(location.search).get("next")];
  if (next) rememberAsked(next);
  if (invitation) return go({ mode: (["first", "reset"] as const).find((mode) => given.get(mode) === "1") ?? "invitation", invitation });
  const place: Place = (!location.hash && history.state) || { mode: given.has("change") ? "change" : "password" };
  go(place.mode === "choose" ? { mode: "password" } : place);
  if (given.has("ended")) fail({ id: "error-ended" });
  else if (tabStore.get(FROM_ABROAD)) fail({ id: "error-other-region" });
  if (token) returnFromProvider(token, given.get("switch_token"));
  else if (given.has("switch") || place.mode === "choose") chooseAgain(savedSignIn(), given.has("switch") || place.isSwitching);
}

export function enter(saved: SavedSignIn): void {
  const [page, fragment] = destination(asked(), saved, step.peek().mode === "first");
  rememberAsked(null);
  const search = new URLSearchParams(location.search).has("lang") ? `?lang=${language.peek()}` : "";
  // Where storage is forbidden, only the address can carry the token.
  const handed = hasStorage() ? fragment : `#token=${encodeURIComponent(saved.staff ?? saved.desk ?? "")}&session=1`;
  location.replace(`${base}${page}/${search}${handed}`);
}

function save(token: string, role: string, switchToken?: string | null): SavedSignIn {
  const saved = { id: freshId(), [role === "agent" ? "desk" : "staff"]: token, switchToken: switchToken ?? undefined };
  saveSignIn(saved);
  return saved;
}

async function offer(saved: SavedSignIn, memberships: Schemas["Membership"][], isSwitching?: boolean): Promise<void> {
  const choices = choicesOf(memberships);
  if (choices.length === 1) return open({ ...saved, switchToken: undefined }, choices[0], saved.switchToken);
  go({ mode: "choose", isSwitching });
  update({ choices });
}

async function chooseAgain(saved: SavedSignIn | null, isSwitching?: boolean): Promise<void> {
  if (!saved?.switchToken) return;
  update({ isBusy: true });
  try {
    const { memberships } = await ok(clientOf(saved).POST("/v1/auth/memberships", { body: { switch_token: saved.switchToken } }));
    await offer(saved, memberships, isSwitching);
  } catch (error) {
    failSwitch(error);
  }
}

/** Opens the sessions of a choice, and ends the one that it replaces. An agent's is only forgotten: ending it would close their other desks. */
async function open(saved: SavedSignIn, { main, inbox }: Choice, switchToken = saved.switchToken ?? ""): Promise<void> {
  async function tokenFor({ tenant, role }: Schemas["Membership"], held?: string): Promise<string> {
    const holder = held && (await holderOf(held));
    if (holder && holder.role === role && (holder.tenant ?? null) === (tenant ?? null)) return held;
    const body = { switch_token: switchToken, tenant: tenant ?? undefined, role } as Schemas["SwitchSession"];
    return (await ok(clientOf(saved).POST("/v1/auth/switch", { body }))).token;
  }
  const desk = inbox && (await tokenFor(inbox, saved.desk));
  const staff = main.role === "agent" ? undefined : await tokenFor(main, saved.staff);
  const next = { ...saved, staff, desk, choice: `${main.tenant ?? ""} ${main.role}` };
  saveSignIn(next);
  if (saved.staff && saved.staff !== staff) await endSession(saved.staff);
  enter(next);
}

export async function choose(choice: Choice): Promise<void> {
  if (step.peek().isBusy) return;
  const saved = savedSignIn();
  if (!saved) return fail({ id: "error-switch" });
  update({ isBusy: true, failure: undefined });
  await open(saved, choice).catch(failSwitch);
}

/** Single sign-on comes back here, because only the token's role says which page is the right one. */
async function returnFromProvider(token: string, switchToken: string | null): Promise<void> {
  update({ isBusy: true });
  const holder = await holderOf(token).catch(() => undefined);
  if (!holder) return fail({ id: holder === null ? "error-single-sign-on" : "error-network" });
  const saved = save(token, holder.role, switchToken);
  await (switchToken ? chooseAgain(saved) : enter(saved));
}

/** Goes to another step. Giving up the choice of a team leaves no usable session behind. */
export function turnTo(mode: Mode): void {
  const saved = step.peek().mode === "choose" && savedSignIn();
  if (saved && step.peek().isSwitching) return enter(saved);
  if (saved) {
    forgetSignIn(saved.id);
    announceSignOut(saved.id);
    if (saved.staff) endSession(saved.staff);
  }
  go({ mode });
}

async function askForReset(login: string): Promise<void> {
  try {
    const { can_send_mail } = await ok(anonymous.POST("/v1/auth/password-reset", { body: { login, language: language.peek() } }));
    if (can_send_mail) update({ sentFor: login, isBusy: false });
    else fail({ id: "error-no-mail" });
  } catch (error) {
    const problem = problemOf(error);
    fail(problem.field === "/login" ? { id: "error-login", field: "login" } : explain(problem, false));
  }
}

export async function submit(values: Values): Promise<void> {
  const { mode, invitation, pending, isBusy } = step.peek();
  if (isBusy) return;
  const mistake = check(mode, values);
  if (mistake) return fail(mistake);
  const { login, password = "", new: chosen, code, email } = values;
  const credentials = pending ?? { login: login ?? "", password, new_password: chosen, set_up_totp: mode === "enrol" || undefined };
  update({ failure: undefined, isBusy: true });
  if (mode === "forgot") return askForReset(login ?? "");
  const first = mode === "first" ? { login, email, base_url: linkBase } : {};
  let session: Schemas["UserSession"];
  try {
    session = await ok(
      invitation
        ? anonymous.POST("/v1/auth/invitation", { body: { invitation, password: chosen ?? "", ...first } })
        : anonymous.POST("/v1/auth/password", { body: { ...credentials, code } }),
    );
  } catch (error) {
    const problem = problemOf(error);
    if (mode === "reset" && problem.status === 401) {
      go({ mode: "forgot" });
      return fail({ id: "error-reset" });
    }
    if (pending || !problem.type?.endsWith("code-required")) return fail(explain(problem, Boolean(invitation)));
    // An invitation is used up by now, and its password is set. A reload starts again from the password.
    go({ mode: "password" });
    const next = invitation ? { login: login ?? loginIn(invitation), password: chosen ?? "" } : credentials;
    return update({ mode: "code", pending: next, totp: problem.totp as Totp | undefined });
  }
  const saved = save(session.token, session.role, session.switch_token);
  if (session.switch_token) await offer(saved, session.memberships).catch(failSwitch);
  else enter(saved);
}
