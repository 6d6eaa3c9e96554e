// The wallboard's connection. An old figure must never look like a new one, so silence is a state of its own.

import { batch, signal } from "@preact/signals";
import { ApiError, base, client, ok } from "../api/client";
import { signedInStaffToken } from "../api/renewal";
import { tabStore } from "../lib/storage";
import { type Figures, withFigures, withoutFigures } from "../reports/people";
import { FIGURES_POLL_MS, readFigures } from "../reports/requests";
import { totalWaiting } from "../ui/service-level";
import { type Trend, withSample } from "../ui/trend";
import type { WallView } from "./view";

const TOKEN = "wall.token";
const LOST_MS = 5_000;
/** The server measures rates from when somebody began to watch, so the first ones are noise. */
const RATES_AFTER_MS = 30_000;
const RETRY_MS = 5_000;
const TREND_STEP_MS = 60_000;
const TREND_STEPS = 61;
/** With more tenants than this, the trend begins when the page opens. */
const TENANTS_ASKED_MAX = 8;

export const link = signal<"signed-out" | "connecting" | "live" | "lost" | "refused">("signed-out");
export const view = signal<WallView | null>(null);
export const trend = signal<Trend<"waiting"> | undefined>(undefined);
export const silentSeconds = signal(0);

let events: EventSource | undefined;
/** Undefined until the history has answered or failed. */
let figures: Map<number | undefined, Figures> | undefined;
let figuresAt = -Infinity;
let heardAt = 0;
let openedAt = 0;
let retry: number | undefined;
let stopFollowing: (() => void) | undefined;

const withWaiting = (before: Trend<"waiting"> | undefined, atMs: number, waiting: number) => withSample(before, atMs, { waiting }, TREND_STEP_MS, TREND_STEPS);

const tenantsOf = (shown: WallView | null): number[] => [...new Set(shown?.queues.flatMap(({ tenant }) => tenant ?? []))];

/** Without a history, or with too many tenants, the board shows only what the stream has. */
async function refreshFigures(token: string, shown: WallView): Promise<void> {
  const [source, tenants] = [events, tenantsOf(shown)];
  const read = async (tenant: number) => [tenant, await readFigures(client(() => token), String(tenant), shown.log_time ?? Date.now())] as const;
  // No second request while this one runs.
  figuresAt = Infinity;
  const all = tenants.length > TENANTS_ASKED_MAX ? [] : await Promise.all(tenants.map(read)).catch(() => []);
  if (source === events) [figures, figuresAt] = [new Map(all), performance.now()];
}

function take(token: string, event: MessageEvent<string>): void {
  const sent: WallView = JSON.parse(event.data);
  const next = { ...sent, isLoading: !figures, queues: sent.queues.map((queue) => (figures ? withFigures(queue, figures.get(queue.tenant)) : withoutFigures(queue))) };
  heardAt = performance.now();
  if (heardAt - figuresAt > FIGURES_POLL_MS) void refreshFigures(token, sent);
  batch(() => {
    view.value = heardAt - openedAt < RATES_AFTER_MS ? { ...next, rates: null } : next;
    link.value = "live";
    trend.value = withWaiting(trend.peek(), next.log_time ?? Date.now(), totalWaiting(next.queues));
  });
}

/** Fills the trend from the history. Without a history it grows from the stream alone. */
async function recall(token: string, source: EventSource): Promise<void> {
  const tenants = tenantsOf(view.peek());
  if (tenants.length > TENANTS_ASKED_MAX) return;
  const read = (tenant: number) => ok(client(() => token).GET("/v1/tenants/{tenant}/reports/recent", { params: { path: { tenant: String(tenant) } } }));
  const all = (await Promise.all(tenants.map(read)).catch(() => [])).map(({ samples }) => samples);
  if (source !== events || !all[0]) return;
  const total = (atMs: number): number => all.reduce((sum, samples) => sum + (samples.find(({ at_ms }) => at_ms === atMs)?.waiting ?? 0), 0);
  trend.value = all[0].reduce<Trend<"waiting"> | undefined>((before, { at_ms }) => withWaiting(before, at_ms, total(at_ms)), undefined);
}

/** An event source does not say why it was closed: a busy server and a proxy's error look like a refusal. */
async function isRefused(token: string): Promise<boolean> {
  if (!/^[!-~]+$/.test(token)) return true;
  try {
    const me = await ok(client(() => token).GET("/v1/auth/me"));
    const named = new URLSearchParams(location.search).get("tenant");
    return !me.permissions.includes("read_figures") || (!!named && !me.tenants.includes(Number(named)));
  } catch (error) {
    return error instanceof ApiError && [400, 401, 403].includes(error.problem.status ?? 0);
  }
}

function disconnect(): void {
  clearTimeout(retry);
  events?.close();
  events = undefined;
}

function clear(state: "signed-out" | "refused"): void {
  figures = undefined;
  batch(() => {
    view.value = null;
    trend.value = undefined;
    link.value = state;
  });
}

function listen(token: string): void {
  disconnect();
  if (!view.peek()) openedAt = performance.now();
  if (link.peek() === "signed-out") link.value = "connecting";
  const tenant = new URLSearchParams(location.search).get("tenant");
  const mine = (events = new EventSource(`${base}v1/wall/events?${new URLSearchParams(tenant ? { token, tenant } : { token })}`));
  figuresAt = -Infinity;
  mine.addEventListener("wall", (event) => take(token, event));
  mine.onopen = () => mine.addEventListener("wall", () => recall(token, mine), { once: true });
  mine.onerror = async () => {
    // A lost stream comes back by itself; a closed one does not.
    if (mine.readyState !== EventSource.CLOSED) return;
    const refused = await isRefused(token);
    if (mine !== events) return;
    retry = setTimeout(() => listen(token), RETRY_MS);
    if (refused) clear("refused");
  };
}

/** Connects with a token of its own, which this tab then keeps. */
export function openWith(token: string): void {
  stopFollowing?.();
  stopFollowing = undefined;
  tabStore.set(TOKEN, token);
  listen(token);
}

function followSignIn(token: string | null): void {
  if (token) return listen(token);
  disconnect();
  clear("signed-out");
}

/** Forgets a refused token, so that a sign-in can take its place. */
export const forgetToken = (): void => tabStore.set(TOKEN, null);

/** Connects with the token in the address, this tab's last one, or that of whoever is signed in. Returns what stops it. */
export function start(): () => void {
  function takeFromAddress(): boolean {
    const given = new URLSearchParams(location.hash.slice(1)).get("token");
    if (!given) return false;
    history.replaceState(null, "", location.pathname + location.search);
    openWith(given);
    return true;
  }
  const kept = tabStore.get(TOKEN);
  if (!takeFromAddress()) {
    if (kept) listen(kept);
    else stopFollowing = signedInStaffToken().subscribe(followSignIn);
  }
  addEventListener("hashchange", takeFromAddress);
  const watchdog = setInterval(() => {
    const silentMs = performance.now() - heardAt;
    if (!view.peek() || silentMs <= LOST_MS) return;
    silentSeconds.value = Math.round(silentMs / 1000);
    link.value = "lost";
  }, 1_000);
  return () => {
    removeEventListener("hashchange", takeFromAddress);
    clearInterval(watchdog);
    stopFollowing?.();
    disconnect();
  };
}
