// Tells the agent that a campaign's call rings for them, which comes without an offer.

import { effect, signal } from "@preact/signals";
import { PhoneOutgoing } from "lucide-preact";
import type { VNode } from "preact";
import { ok } from "../../api/client";
import { desk } from "../../api/session";
import { presence } from "../state/store";
import { lines } from "./lines";
import { t } from "./messages";

const DURING_CAMPAIGN_MS = 1_000;
const OTHERWISE_MS = 5_000;

export const isDialling = signal(false);

function poll(): () => void {
  let timer: number | undefined;
  let isStopped = false;
  async function look(): Promise<void> {
    const calls = await ok(desk.GET("/v1/desk/calls")).catch(() => undefined);
    if (isStopped) return;
    isDialling.value = Boolean(calls?.dialling);
    timer = setTimeout(look, calls?.campaign_running ? DURING_CAMPAIGN_MS : OTHERWISE_MS);
  }
  look();
  return () => {
    isStopped = true;
    clearTimeout(timer);
    isDialling.value = false;
  };
}

/** Runs until the returned function is called. */
export const watchDialling = (): (() => void) => effect(() => (presence.value === "ready" && lines.value.some((line) => line.dials) ? poll() : undefined));

export function DiallingBanner(): VNode | null {
  if (!isDialling.value) return null;
  return (
    <div class="banner phone-dialling" role="status">
      <PhoneOutgoing size={16} aria-hidden />
      <span class="grow">{t("campaign-dialling")}</span>
    </div>
  );
}
