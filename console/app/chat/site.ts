// What the site around the chat says of the visitor: by messages from the widget's loader, or in the address of the plain page.

import { signal } from "@preact/signals";
import { base, followRegion, type Problem } from "../api/client";
import { regionOf } from "../api/region";
import type { FrameMessage, Settings, SiteMessage, SiteState } from "../widget/protocol";

const query = new URLSearchParams(location.search);
export const inbox = query.get("inbox") ?? "shop";
export const isEmbedded = query.has("embed") && parent !== window;
/** The site names itself. The browser has checked it against the inbox's origins, and delivers messages only if it is true. */
const siteOrigin = query.get("embed") ?? "";

/** The plain page takes a signed identity from `#identity=JWT`, because browsers send a fragment to nobody. */
export const site = signal<SiteState>({ open: true, visitor: { identity: new URLSearchParams(location.hash.slice(1)).get("identity") ?? undefined } });
export const settings = signal<Settings>({});
export const logo = signal<Blob | undefined>(undefined);
/** The first field takes the focus when it is next drawn. */
export const wantsFocus = signal(false);
/** Counts changes to what is stored, for whatever shows it. */
export const revision = signal(0);

/** Whom an identity names, as part of a storage key. The server checks the signature. */
function subject(token: string): string {
  try {
    return encodeURIComponent(JSON.parse(atob(token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/"))).sub);
  } catch {
    return "";
  }
}

/** The prefix of a customer's storage keys. Two may share a browser, and what one left unsent must not go out as the other's. */
export const prefixOf = (identity?: string): string => (identity ? `chat.${inbox}.as.${subject(identity)}.` : `chat.${inbox}.`);
export const ownPrefix = (): string => prefixOf(site.peek().visitor.identity);

export function tellSite(message: FrameMessage): void {
  if (isEmbedded) parent.postMessage(message, siteOrigin);
}

/** Has the chat load again in the inbox's region, if the problem names one. The loader must do that for a frame, to know its origin. */
export function moveToRegion(problem?: Problem): boolean {
  if (!isEmbedded) return followRegion(problem);
  const address = regionOf(problem, base);
  if (address) tellSite({ type: "region", address });
  return !!address;
}

/** A frame's own storage may be blocked, so this copy of what the site stores for the chat takes its place. */
function replaceStorage(saved: Record<string, string>): (key: string, value: string | null) => void {
  const getItem = (key: string): string | null => values[key] ?? null;
  function copy(key: string, value: string | null): void {
    if (value === null) delete values[key];
    else values[key] = value;
  }
  function setItem(key: string, value: string | null): void {
    if (getItem(key) !== value) tellSite({ type: "store", key, value });
    copy(key, value);
  }
  const values: Record<string, string> = Object.assign(Object.create({ getItem, setItem, removeItem: (key: string) => setItem(key, null) }), saved);
  Object.defineProperty(window, "localStorage", { value: values });
  return copy;
}

function follow({ open, visitor, queue }: SiteState): void {
  const next = { open, visitor, queue: queue || undefined };
  document.documentElement.dataset.open = `${open}`;
  if (JSON.stringify(next) !== JSON.stringify(site.peek())) site.value = next;
}

/** Resolves once the visitor is known. Nothing stored may be read before. */
export function joinSite(): Promise<void> {
  addEventListener("hashchange", () => location.reload());
  if (!isEmbedded) return Promise.resolve();
  return new Promise((done) => {
    let copy: ReturnType<typeof replaceStorage> | undefined;
    addEventListener("message", ({ origin, source, data }: MessageEvent<SiteMessage>) => {
      if (origin !== siteOrigin || source !== parent) return;
      if (data.type === "focus") wantsFocus.value = true;
      else if (data.type === "logo") logo.value = data.image instanceof Blob && data.image.type.startsWith("image/") ? data.image : undefined;
      else if (data.type === "init" && !copy) {
        copy = replaceStorage(data.saved);
        settings.value = data;
        follow(data);
        done();
      } else if (data.type === "state" && copy) {
        // Another customer has another conversation: nothing of this one may stay on the page.
        if (prefixOf(data.visitor.identity) === ownPrefix()) follow(data);
        else location.reload();
      } else if (data.type === "store" && copy) {
        copy(data.key, data.value);
        // Reacting to a removal could undo it, and two tabs would never agree.
        if (data.value !== null) revision.value += 1;
      }
    });
    tellSite({ type: "hello" });
  });
}
