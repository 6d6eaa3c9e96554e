// From a link or a saved sign-in to grants, and back to the sign-in page when they end.

import { batch, computed, effect, signal } from "@preact/signals";
import { base, ok } from "../api/client";
import { endSession, holderOf, keepRenewing, renewSession } from "../api/renewal";
import {
  announceSignOut, claimDeskData, claimTab, forgetDeskData, forgetSignIn, openWorkKey, rememberAsked, type SavedSignIn, savedSignIn, saveSignIn,
  updateSignIn, watchOtherTabs,
} from "../api/saved";
import { beforeSignOut, deskGrant, deskStatus, type Grant, now, refusedToken, setClock, staff, staffGrant, switchAddress, tenant } from "../api/session";
import { browserStore, tabStore } from "../lib/storage";
import { freshId } from "../lib/text";
import { toast } from "../ui/feedback";
import { t } from "./messages";

const RECHECK_MS = 4_000;
const RETRY_MS = 2_000;
const FINISH_MS = 2_000;
const SEAT_TOKEN_S = 3_600;
const CLOCK_DRIFT_MS = 2_000;
/** The sign-in whose inbox this tab is connected to. A reload in another section must not drop its conversations. */
const CONNECTED = "desk.connected";
/** The tenant of that inbox, which need not be the one on screen. */
const CONNECTED_IN = "desk.tenant";

export const page = document.getElementById("page")?.dataset.page === "desk" ? "desk" : "console";

export const stage = signal<"opening" | "open" | "bad-link" | "leaving">("opening");
/** Why the workplace or the inbox has not opened yet. */
export const failure = signal<unknown>(null);
/** Another tab has switched to another team or role, and this one follows when its open work is done. */
export const isSwitchPending = signal(false);

/** An agent's grant. It becomes the `deskGrant` when the inbox is opened, because only one tab can be connected to a seat. */
export const agent = signal<Grant | null>(null);
function ownSeatIn(here: number | null): typeof issuedSeat {
  const me = staffGrant.value?.me;
  const seat = me?.tenant ? me.seat : me?.seats?.find((one) => one.tenant === here)?.seat;
  return seat && me?.permissions.includes("issue_seat_tokens") ? { tenant: String(me.tenant ?? here), seat } : null;
}
export const hasInbox = computed(() => agent.value !== null || ownSeatIn(tenant.value) !== null);
/** The tenant of the inbox, while another is on screen. */
export const inboxElsewhere = computed(() => staffGrant.value?.me.tenants.find((id) => id === agent.value?.me.tenant && id !== tenant.value));
export const me = computed(() => (staffGrant.value ?? agent.value)?.me);
export const agentName = computed(() => deskStatus.value.name || agent.value?.me.name);
export const hasWorkHere = computed(() => Boolean(deskGrant.value && deskStatus.value.hasOpenWork) && deskStatus.value.link !== "replaced");
export const hasWorkElsewhere = (): boolean => ![null, tabId].includes(browserStore.get(openWorkKey(signIn.id)));

const tabId = freshId();
let signIn: SavedSignIn;
/** The seat whose token was issued with the staff token, and so ends with it. It stays when another tenant is put on screen. */
let issuedSeat: { tenant: string; seat: string } | null = null;
let stopRenewingDesk = (): void => {};

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

function setAgent(grant: Grant | null): void {
  batch(() => {
    agent.value = grant;
    if (deskGrant.peek()) deskGrant.value = grant;
  });
}

function clearScreen(): void {
  batch(() => {
    stage.value = "leaving";
    staffGrant.value = null;
    setAgent(null);
  });
}

function toSignIn(hasEnded: boolean): void {
  clearScreen();
  rememberAsked(`${page}/${location.hash}`);
  location.replace(`${base}sign-in/${location.search}${hasEnded ? "#ended" : ""}`);
}

/** At once, because an address is copied, logged and looked at over shoulders. */
function takeLink(): void {
  if (location.hash.startsWith("#/")) return;
  const fragment = new URLSearchParams(location.hash.slice(1));
  const given = fragment.get("token");
  if (!given) return;
  history.replaceState(null, "", location.pathname + location.search);
  saveSignIn({ id: freshId(), given, isLink: fragment.get("session") !== "1" });
}

async function grantOf(token?: string): Promise<Grant | null> {
  const holder = token && (await holderOf(token));
  return holder ? { token, me: holder } : null;
}

async function open(): Promise<void> {
  const saved = savedSignIn();
  if (!saved) return toSignIn(false);
  const grants = await Promise.all([saved.given, saved.staff, saved.desk].map(grantOf));
  const [ofStaff, ofAgent] = [false, true].map((isAgent) => grants.find((one) => one && (one.me.role === "agent") === isAgent) ?? null);
  const first = ofStaff ?? ofAgent;
  if (!first) {
    if (saved.given && saved.isLink && page === "desk") return void (stage.value = "bad-link");
    forgetSignIn(saved.id);
    return toSignIn(true);
  }
  signIn = saved;
  claimTab(first.me.installation);
  if (saved.given) updateSignIn(signIn, { given: undefined, staff: ofStaff?.token, desk: ofAgent?.token });
  setClock(first.me.at_ms);
  batch(() => {
    staffGrant.value = ofStaff;
    agent.value = ofAgent;
    switchAddress.value = saved.switchToken ? `${base}sign-in/${location.search}#switch` : null;
    failure.value = null;
    stage.value = "open";
  });
  keepAccess();
  if (tabStore.get(CONNECTED) === signIn.id) openInbox(Number(tabStore.get(CONNECTED_IN)) || undefined);
  deskStatus.subscribe(({ link }) => {
    if (link !== "live" && link !== "replaced") return;
    tabStore.set(CONNECTED, link === "live" ? signIn.id : null);
    tabStore.set(CONNECTED_IN, issuedSeat?.tenant ?? null);
  });
}

export async function startAccess(): Promise<void> {
  takeLink();
  addEventListener("hashchange", () => location.hash.startsWith("#token=") && location.reload());
  for (;;) {
    try {
      return await open();
    } catch (error) {
      failure.value = error;
      await pause(RETRY_MS);
    }
  }
}

function announceOpenWork(): void {
  const [key, isLive] = [openWorkKey(signIn.id), computed(() => deskStatus.value.link === "live")];
  function announce(hasWork: boolean): void {
    // The connected tab also clears what a crashed one left.
    if (hasWork || isLive.peek() || !hasWorkElsewhere()) browserStore.set(key, hasWork ? tabId : null);
  }
  effect(() => {
    void isLive.value;
    announce(hasWorkHere.value && stage.value === "open");
  });
  addEventListener("pagehide", () => announce(false));
  addEventListener("pageshow", () => announce(hasWorkHere.peek()));
}

/** A reload would end a call, and leave the tab's conversations without their agent. */
function followSwitch(): void {
  if (isSwitchPending.peek()) return;
  if (!hasWorkHere.peek()) return location.reload();
  isSwitchPending.value = true;
  hasWorkHere.subscribe((hasWork) => hasWork || stage.peek() !== "open" || location.reload());
}

function keepAccess(): void {
  watchOtherTabs(signIn, { signedOut: signOut, switched: followSwitch });
  if (!signIn.isLink) announceOpenWork();
  keepRenewing(async () => {
    const grant = staffGrant.peek();
    if (!grant) return null;
    const { token, expires_in_s } = await renewSession(grant.token);
    if (token !== grant.token && staffGrant.peek()) {
      staffGrant.value = { ...grant, token };
      updateSignIn(signIn, { staff: token });
    }
    return expires_in_s;
  });
  stopRenewingDesk = keepRenewing(async () => {
    const grant = agent.peek();
    if (!grant) return null;
    const { token, expires_in_s } = await renewSession(grant.token);
    if (token !== grant.token && agent.peek()) {
      setAgent({ ...grant, token });
      updateSignIn(signIn, { desk: token });
    }
    return expires_in_s;
  });
  refusedToken.subscribe((token) => {
    if (!token) return;
    refusedToken.value = null;
    recheck(true);
  });
  // What is on screen must go when its grant ends, even if the page asks for nothing.
  const look = (): unknown => document.hidden || recheck();
  setInterval(look, RECHECK_MS);
  document.addEventListener("visibilitychange", look);
}

let isChecking = false;

async function recheck(wasRefused = false): Promise<void> {
  if (isChecking || stage.peek() !== "open") return;
  isChecking = true;
  // A node that cannot be reached ends nothing. The next check asks again.
  await checkStaff().catch(() => {});
  // The node itself closes a desk's socket when its token ends, so thousands of connected agents need not ask.
  if (wasRefused || deskStatus.peek().link !== "live") await checkAgent().catch(() => {});
  isChecking = false;
}

async function checkStaff(): Promise<void> {
  const grant = staffGrant.peek();
  if (!grant) return;
  const holder = await holderOf(grant.token);
  if (staffGrant.peek() !== grant || stage.peek() !== "open") return;
  if (!holder) return lose("staff");
  if (Math.abs(holder.at_ms - now()) > CLOCK_DRIFT_MS) setClock(holder.at_ms);
  if (JSON.stringify({ ...holder, at_ms: 0 }) !== JSON.stringify({ ...grant.me, at_ms: 0 })) staffGrant.value = { ...grant, me: holder };
}

async function checkAgent(): Promise<void> {
  const grant = agent.peek();
  if (!grant || (await holderOf(grant.token))) return;
  // This tab may have slept past its token's end while another renewed the session.
  const newest = issuedSeat ? await seatGrant(issuedSeat).catch(() => null) : await grantOf(savedSignIn()?.desk);
  if (agent.peek() !== grant || stage.peek() !== "open") return;
  if (newest && newest.me.person === grant.me.person) setAgent(newest);
  else lose("desk");
}

function lose(which: "staff" | "desk"): void {
  const saved = savedSignIn();
  if (saved?.id === signIn.id && saved.choice !== signIn.choice) {
    if (which === "desk") return location.reload();
    followSwitch();
    return void (staffGrant.value = null);
  }
  const other = which === "desk" ? staffGrant.peek() : !issuedSeat && agent.peek();
  if (!other) {
    forgetSignIn(signIn.id);
    return toSignIn(true);
  }
  updateSignIn(signIn, { [which]: undefined });
  if (which === "staff") staffGrant.value = null;
  else {
    stopRenewingDesk();
    failure.value = new Error();
    setAgent(null);
  }
  toast(t(`ended-${which}`), "warn");
}

async function seatGrant(path: typeof issuedSeat): Promise<Grant | null> {
  if (!path) return null;
  const issued = await ok(staff.POST("/v1/tenants/{tenant}/seats/{seat}/token", { params: { path }, body: { life_s: SEAT_TOKEN_S } }));
  return grantOf(issued.token);
}

/** For a supervisor or administrator who has a seat but no agent's session. */
async function takeOwnSeat(path: typeof issuedSeat): Promise<void> {
  const first = await seatGrant(path);
  if (!first) throw new Error();
  if (stage.peek() !== "open") return;
  issuedSeat = path;
  agent.value = first;
  stopRenewingDesk();
  stopRenewingDesk = keepRenewing(async () => {
    const next = await seatGrant(path);
    if (!next || !agent.peek() || next.me.person !== first.me.person) return null;
    setAgent(next);
    return SEAT_TOKEN_S;
  }, SEAT_TOKEN_S * 500);
}

/** Reads anew what the staff token's holder has. */
export async function refreshStaff(): Promise<void> {
  failure.value = null;
  await checkStaff();
}

let isOpeningInbox = false;

export async function openInbox(where = tenant.peek()): Promise<void> {
  const seat = ownSeatIn(where);
  if (isOpeningInbox || deskGrant.peek() || !(agent.peek() || seat)) return;
  isOpeningInbox = true;
  failure.value = null;
  try {
    if (!agent.peek()) await takeOwnSeat(seat);
    const grant = agent.peek();
    if (grant) claimDeskData(grant.me.person);
    deskGrant.value = grant;
  } catch (error) {
    failure.value = error;
  }
  isOpeningInbox = false;
}

const finishDesk = (): Promise<unknown> => Promise.race([Promise.allSettled([...beforeSignOut].map(async (finish) => finish())), pause(FINISH_MS)]);

/** An agent's own session belongs to one tenant. */
export const isInboxMovable = (): boolean => issuedSeat !== null;

/** Goes offline in the inbox's tenant. The page is loaded anew, so that nothing of that tenant is left in the next inbox. */
export async function moveInbox(): Promise<void> {
  if (stage.peek() !== "open" || hasWorkHere.peek()) return;
  stage.value = "leaving";
  await finishDesk();
  forgetDeskData();
  addEventListener("pagehide", forgetDeskData);
  history.replaceState(null, "", "#/inbox");
  location.reload();
}

/** Ends the sign-in in this tab, at the node and in the other tabs. */
export async function signOut(): Promise<void> {
  if (stage.peek() !== "open") return;
  stage.value = "leaving";
  if (!signIn.isLink) announceSignOut(signIn.id);
  await finishDesk();
  // Ending a desk token ends all links to that desk, so a link's is only forgotten.
  const tokens = [staffGrant.peek()?.token, !signIn.isLink && agent.peek()?.token];
  // The sign-in has other sessions by now.
  if (isSwitchPending.peek()) tokens.push(savedSignIn()?.staff);
  clearScreen();
  forgetSignIn(signIn.id);
  rememberAsked(null);
  await Promise.all(tokens.map((token) => token && endSession(token)));
  forgetDeskData();
  // Added last, so it runs after anything that saves while the page closes.
  addEventListener("pagehide", forgetDeskData);
  location.replace(`${base}sign-in/${location.search}`);
}
