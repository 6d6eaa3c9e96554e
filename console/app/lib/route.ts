// The place in the workplace, which is the address's fragment: `#/section/rest?query`.

import { signal } from "@preact/signals";

export interface Route {
  section: string;
  /** The decoded parts of the path after the section. */
  parts: string[];
  query: URLSearchParams;
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export function parseRoute(hash: string): Route {
  const [, path = "", query = ""] = /^#\/([^?]*)\??(.*)$/s.exec(hash) ?? [];
  const [section = "", ...parts] = path.split("/").map(decoded);
  return { section, parts, query: new URLSearchParams(query) };
}

export const route = signal(parseRoute(location.hash));
addEventListener("hashchange", () => (route.value = parseRoute(location.hash)));

/** The fragment of a place. Empty values are left out of its query. */
export function hrefOf(path: (string | number)[], query: Record<string, string | number | null | undefined> = {}): string {
  const given = Object.entries(query).flatMap(([name, value]) => ((value ?? "") === "" ? [] : [[name, String(value)]]));
  return `#/${path.map(encodeURIComponent).join("/")}${given.length ? `?${new URLSearchParams(given)}` : ""}`;
}

/** Goes to a place at once, without waiting for the browser's event. */
export function navigate(href: string, how: "push" | "replace" = "push"): void {
  if (href !== location.hash) history[how === "push" ? "pushState" : "replaceState"](null, "", href);
  route.value = parseRoute(href);
}
