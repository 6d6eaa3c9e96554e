// Loads a section that is a bundle of its own when it is first opened.

import { CloudOff } from "lucide-preact";
import type { FunctionComponent, VNode } from "preact";
import { base } from "../api/client";
import { useLoad } from "../lib/hooks";
import { Button } from "../ui/button";
import { Empty, Loading } from "../ui/feedback";
import { t } from "./messages";

const script = globalThis as { tidegateSections?: Record<string, (modules: object) => FunctionComponent> };

/** The section in `<name>.js`. With `hasStyle`, it also waits for `<name>.css`. */
export function onDemand(name: string, { modules, version }: { modules: object; version: string }, { hasStyle = false } = {}): () => VNode {
  let pages: FunctionComponent | undefined;
  let failedLoads = 0;

  /** Null if the node serves another release's pages, which must not run with this one's modules. */
  async function load(): Promise<FunctionComponent | null> {
    if (pages) return pages;
    // Browsers remember an address that has failed.
    const address = (type: string): string => `${base}console/${name}.${type}${failedLoads ? `?retry=${failedLoads}` : ""}`;
    const style = Object.assign(document.createElement("link"), { rel: "stylesheet", href: address("css") });
    const styled = hasStyle && new Promise((onload, onerror) => document.head.append(Object.assign(style, { onload, onerror })));
    try {
      await Promise.all([styled, import(/* @vite-ignore */ address("js"))]);
    } catch (error) {
      failedLoads += 1;
      style.remove();
      throw error;
    }
    pages ??= script.tidegateSections?.[version]?.(modules);
    if (!pages) style.remove();
    return pages ?? null;
  }

  return function Section(): VNode {
    const { data, error, reload } = useLoad(load, []);
    const Pages = pages;
    if (Pages) return <Pages />;
    if (!error && data !== null) return <div class="shell-middle"><Loading /></div>;
    return (
      <div class="shell-middle" id="not-loaded" role="alert">
        <Empty icon={CloudOff} title={t(error ? "not-loaded" : "updated")}>
          <Button kind="primary" onClick={error ? reload : () => location.reload()}>{t(error ? "retry" : "reload")}</Button>
        </Empty>
      </div>
    );
  };
}
