// Badges, notices, errors, empty states and toasts.

import { signal } from "@preact/signals";
import type { LucideIcon } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { ApiError, base, type Problem as Details } from "../api/client";
import { pageIn, regionOf } from "../api/region";
import { common } from "../lib/common";
import { visible } from "../lib/text";
import "./feedback.css";

export type Tone = "plain" | "accent" | "good" | "warn" | "bad";

interface Toned {
  tone?: Tone;
  id?: string;
  children?: ComponentChildren;
}

export const Badge = ({ tone = "plain", ...rest }: Toned): VNode => <span class={`badge ${tone}`} {...rest} />;
export const Notice = ({ tone = "warn", ...rest }: Toned): VNode => <div class={`notice ${tone}`} role="status" {...rest} />;
export const Loading = (): VNode => <p class="hint loading" role="status">{common("loading")}</p>;

const detailsOf = (error: unknown): Details => (error instanceof ApiError ? error.problem : { detail: String(error) });

/** What went wrong, in the reader's language. */
export function problemText(error: unknown): string {
  const { type, status } = detailsOf(error);
  return common([type?.split("/").pop(), status].map((name) => `failure-${name}`).find(common.has) ?? "failure-other");
}

/** Only the server can say what is wrong with these. */
const EXPLAINED_BY_SERVER = [400, 409, 413, 422];

/** Shows nothing without an error. The server's English is folded away where our own sentence says enough. */
export function Problem({ error }: { error?: unknown }): VNode | null {
  if (!error) return null;
  const { detail, title, status = 0 } = detailsOf(error);
  const more = (detail ?? title) && <small lang="en">{visible(detail ?? title)}</small>;
  const region = regionOf(detailsOf(error), base);
  const there = region && <a href={pageIn(region, base, location.href)}>{region}</a>;
  return (
    <div class="problem notice bad" role="alert">
      {problemText(error)}{there && <> {there}</>} {more && (EXPLAINED_BY_SERVER.includes(status) ? more : <details><summary>{common("technical-details")}</summary>{more}</details>)}
    </div>
  );
}

/** Says why there is nothing to show, and what to do next. */
export function Empty({ icon: Icon, title, children }: { icon: LucideIcon; title: string; children?: ComponentChildren }): VNode {
  return <div class="empty"><Icon size={28} aria-hidden /><strong>{title}</strong>{children}</div>;
}

const TOAST_MS = 5_000;
const toasts = signal<{ text: string; tone: Tone }[]>([]);

/** Confirms an action for a few seconds. What the reader must act on belongs beside the control instead. */
export function toast(text: string, tone: Tone = "plain"): void {
  const added = { text, tone };
  toasts.value = [...toasts.peek().filter((one) => one.text !== text).slice(-2), added];
  setTimeout(() => (toasts.value = toasts.peek().filter((one) => one !== added)), TOAST_MS);
}

export const Toasts = (): VNode => <div class="toasts" role="status">{toasts.value.map(({ text, tone }) => <p class={`notice ${tone}`}>{text}</p>)}</div>;
