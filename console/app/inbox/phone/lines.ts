// The agent's phone lines, and what a chat has to do with them.

import { signal } from "@preact/signals";
import { ok, type Schemas } from "../../api/client";
import { desk } from "../../api/session";
import type { Chat } from "../state/chat";
import { about, isOwn } from "../state/store";
import { type Call, lastCall } from "./call";

export type Line = Schemas["DeskLinesResponse"]["lines"][number];

export const lines = signal<Line[]>([]);

export async function loadLines(): Promise<void> {
  const loaded = (await ok(desk.GET("/v1/desk/lines"))).lines;
  if (JSON.stringify(loaded) !== JSON.stringify(lines.peek())) lines.value = loaded;
}

/** The line of this name, or the one that takes calls from this inbox. */
export function lineOfChannel(channel?: string): Line | undefined {
  return lines.value.find((line) => line.name === channel) ?? lines.value.find((line) => !channel || line.inboxes.some((inbox) => inbox === channel || inbox === "*"));
}

export const lineOf = (chat: Chat): Line | undefined => lineOfChannel(about(chat).channel);

export const callOf = (chat: Chat): Call | undefined => lastCall(chat.conversation, chat.items.value, isOwn);

export function activeCall(chat: Chat): Call | undefined {
  const call = chat.isServed.value ? callOf(chat) : undefined;
  return call?.hasEnded ? undefined : call;
}

/** Whether the customer is on a telephone, not in a web chat. They get no typed text, and can be transferred to an outside number. */
export const isOnTelephone = (chat: Chat): boolean =>
  about(chat).channel ? lines.value.some((line) => line.name === about(chat).channel) : Boolean(callOf(chat)?.number);
