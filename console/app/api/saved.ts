// The sign-in as the browser keeps it.
//
// Each tab holds its own copy, so it never changes hands when somebody else signs in beside it. A new tab takes the browser's
// latest sign-in. A link's token stays in its tab.

import { browserStore, tabStore } from "../lib/storage";

export interface SavedSignIn {
  /** The same in every tab, from sign-in to sign-out. */
  id: string;
  /** Changes when the person switches to another team or role. */
  choice?: string;
  staff?: string;
  desk?: string;
  /** Set if there are other teams or roles to choose. */
  switchToken?: string;
  /** A link's token outlasts signing out, and is not shared with other tabs. */
  isLink?: boolean;
  /** The token of a link that the node has not yet accepted. Its role is unknown. */
  given?: string;
}

const SIGN_IN = "sign-in";
const SIGNED_OUT = "signed-out";
const STAFF = "console.token";
const DESK = "desk.token";
const PERSON = "desk.person";

/** Under this key, the tab whose inbox has open work names itself to the other tabs of a sign-in. */
export const openWorkKey = (id: string): string => `open-work.${id}`;

function parse(text: string | null): SavedSignIn | null {
  try {
    const saved = JSON.parse(text ?? "null");
    return typeof saved?.id === "string" ? saved : null;
  } catch {
    return null;
  }
}

const inBrowser = (): SavedSignIn | null => parse(browserStore.get(SIGN_IN));

function inTab(): SavedSignIn | null {
  const [staff, desk] = [tabStore.get(STAFF) ?? undefined, tabStore.get(DESK) ?? undefined];
  // A tab that an older release signed in has only its tokens.
  const saved = parse(tabStore.get(SIGN_IN)) ?? (staff || desk ? { id: "tab", isLink: !tabStore.get("desk.session") } : null);
  return saved && { ...saved, staff, desk };
}

function saveInTab(saved: SavedSignIn | null): void {
  tabStore.set(SIGN_IN, saved && JSON.stringify({ ...saved, staff: undefined, desk: undefined }));
  tabStore.set(STAFF, saved?.staff ?? null);
  tabStore.set(DESK, saved?.desk ?? null);
}

/** This tab's sign-in, with the newest tokens that any tab has for it. */
export function savedSignIn(): SavedSignIn | null {
  const [own, shared] = [inTab(), inBrowser()];
  const saved = !own || own.id === shared?.id ? shared : own;
  saveInTab(saved);
  return saved;
}

/** Makes it this tab's sign-in, and unless it is a link that of new tabs too. */
export function saveSignIn(saved: SavedSignIn): void {
  saveInTab(saved);
  if (!saved.isLink) browserStore.set(SIGN_IN, JSON.stringify(saved));
}

/** Changes this tab's sign-in, unless it has ended or been switched since it was `read`. */
export function updateSignIn(read: SavedSignIn, change: Partial<SavedSignIn>): void {
  const [own, shared] = [inTab(), inBrowser()];
  const isSame = (other: SavedSignIn | null): other is SavedSignIn => other?.id === read.id && other.choice === read.choice;
  if (isSame(own)) saveInTab({ ...own, ...change });
  if (isSame(shared)) browserStore.set(SIGN_IN, JSON.stringify({ ...shared, ...change }));
}

/** Forgets a sign-in that has ended. Drafts stay, for when the same agent signs in again. */
export function forgetSignIn(id: string): void {
  browserStore.set(openWorkKey(id), null);
  if (inTab()?.id === id) saveInTab(null);
  if (inBrowser()?.id === id) browserStore.set(SIGN_IN, null);
}

export const announceSignOut = (id: string): void => browserStore.set(SIGNED_OUT, id);

/** Tells when another tab has signed this sign-in out, or switched it to another team or role. */
export function watchOtherTabs(mine: SavedSignIn, on: { signedOut(): void; switched(): void }): void {
  function look(): void {
    const shared = inBrowser();
    if (browserStore.get(SIGNED_OUT) === mine.id) on.signedOut();
    else if (shared?.id === mine.id && shared.choice !== mine.choice) on.switched();
  }
  if (mine.isLink) return;
  addEventListener("storage", look);
  // A page that comes back from the browser's cache has missed the events.
  addEventListener("pageshow", look);
}

/** Removes the drafts, the outbox and all else that the inbox keeps in this tab. */
export function forgetDeskData(): void {
  for (const key of tabStore.keys()) if (key.startsWith("desk") && key !== DESK) tabStore.set(key, null);
}

/** Gives the tab's inbox to this person, without anything that somebody else left in it. */
export function claimDeskData(person?: string | null): void {
  if (!person || tabStore.get(PERSON) !== person) forgetDeskData();
  tabStore.set(PERSON, person ?? null);
}

const INSTALLATION = "installation";

/** Forgets what another installation at this address left in the tab: its tenants, seats and contacts have the same numbers. */
export function claimTab(installation?: string | null): void {
  if (!installation) return;
  if ((tabStore.get(INSTALLATION) ?? installation) !== installation) {
    forgetDeskData();
    for (const key of tabStore.keys()) if (/^(call|workforce)\./.test(key)) tabStore.set(key, null);
  }
  tabStore.set(INSTALLATION, installation);
}

/** Moves what an older release stored under a less specific key. Returns `key`. */
export function inherit(older: string, key: string): string {
  const value = browserStore.get(older);
  if (value !== null && browserStore.get(key) === null) browserStore.set(key, value);
  browserStore.set(older, null);
  return key;
}

/** The key of `browserStore` under which something is kept for this installation alone. */
export function installationKey(name: string): string {
  const installation = tabStore.get(INSTALLATION);
  return installation ? inherit(name, `${name}@${installation}`) : name;
}

const ASKED = "asked";

/** Remembers a page with its fragment, such as `console/#/reports`, until this tab has signed in. */
export const rememberAsked = (address: string | null): void => tabStore.set(ASKED, address);
export const asked = (): string | null => tabStore.get(ASKED);
