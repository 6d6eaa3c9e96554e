// Asks before a link, the Back button or a reload discards unsaved changes.

import { signal } from "@preact/signals";
import type { VNode } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { navigate } from "../../lib/route";
import { Button } from "../../ui/button";
import { Dialog } from "../../ui/overlay";
import { t } from "./messages";

/** Where the reader wanted to go. */
const wanted = signal<string | null>(null);

/** Guards the page while `dirty`. `navigate` is never held back. */
export function useUnsaved(dirty: boolean): void {
  useLayoutEffect(() => {
    if (!dirty) return;
    const here = location.hash;
    const listeners = new AbortController();
    const options = { capture: true, signal: listeners.signal };
    addEventListener("beforeunload", (event) => event.preventDefault(), options);
    addEventListener("click", (event) => {
      const href = event.target instanceof Element && event.target.closest("a[href^='#/']:not([target])")?.getAttribute("href");
      if (!href || href === here || event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      event.stopPropagation();
      wanted.value = href;
    }, options);
    // This comes before `hashchange`, so the router finds the address unchanged.
    addEventListener("popstate", () => {
      if (location.hash === here) return;
      wanted.value = location.hash || "#/";
      history.pushState(null, "", here);
    }, options);
    return () => {
      listeners.abort();
      wanted.value = null;
    };
  }, [dirty]);
}

export function LeaveDialog(): VNode | null {
  const href = wanted.value;
  if (href === null) return null;
  const stay = (): void => void (wanted.value = null);
  function leave(to: string): void {
    stay();
    navigate(to);
  }
  return (
    <Dialog id="unsaved" title={t("leave-title")} onClose={stay}>
      <p>{t("leave-text")}</p>
      <div class="row actions">
        <Button autofocus id="keep-editing" onClick={stay}>{t("keep-editing")}</Button>
        <Button kind="danger" id="leave" onClick={() => leave(href)}>{t("leave")}</Button>
      </div>
    </Dialog>
  );
}
