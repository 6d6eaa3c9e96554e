// Quick replies: the team's shared ones, and the agent's own in this browser.

import { signal } from "@preact/signals";
import { ok } from "../../api/client";
import { desk, ownKey } from "../../api/session";
import { browserStore } from "../../lib/storage";
import { frames } from "../state/store";
import { t } from "./messages";
import type { Reply } from "./text";

const OWN_MAX = 20;
const shared = signal<Reply[]>([]);

/** If it fails, those from before stay. */
export async function loadReplies(): Promise<void> {
  shared.value = await ok(desk.GET("/v1/desk/replies")).then((list) => list.replies, () => shared.peek());
}

frames.on((frame) => frame.type === "welcome" && loadReplies());

const ownTexts = (): string[] => JSON.parse(browserStore.get(ownKey("canned")) ?? "[]") as string[];
const keep = (texts: string[]): void => browserStore.set(ownKey("canned"), JSON.stringify(texts));

export const keepReply = (text: string): void => keep([...new Set([...ownTexts(), text])].slice(-OWN_MAX));
export const removeReply = (text: string): void => keep(ownTexts().filter((one) => one !== text));

/** The built-in ones serve until the team has its own. */
export function allReplies(): Reply[] {
  const team = shared.value.length ? shared.value : [1, 2, 3, 4, 5].map((n) => ({ text: t(`canned-${n}`) }));
  return [...team, ...ownTexts().map((text) => ({ text, isOwn: true }))];
}
