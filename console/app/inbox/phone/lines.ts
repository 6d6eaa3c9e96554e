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

/** The line of its channel, or the one that takes calls from its inbox. */
export function lineOf(chat: Chat): Line | undefined {
  const { channel } = about(chat);
  return lines.value.find((line) => line.name === channel) ?? lines.value.find((line) => !channel || line.inboxes.some((inbox) => inbox === channel || inbox === "*"));
}

export const callOf = (chat: Chat): Call | undefined => lastCall(chat.conversation, chat.items.value, isOwn);

export function activeCall(chat: Chat): Call | undefined {
  const call = chat.isServed.value ? callOf(chat) : undefined;
  return call?.hasEnded ? undefined : call;
}

/** Whether the customer is a caller who would not get typed text. */
export function cannotRead(chat: Chat): boolean {
  const line = lines.value.find((one) => one.name === about(chat).channel);
  return Boolean(line) && !(line?.speaks && activeCall(chat));
}
