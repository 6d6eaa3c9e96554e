// The chat's state, and what follows from it.

import { computed, signal } from "@preact/signals";
import type { Schemas } from "../api/client";
import { language } from "../lib/language";
import { browserStore, type Store } from "../lib/storage";
import { visibleName } from "../lib/text";
import type { Item } from "../transcript/item";
import { isLeftOpen, lastOf, type Stage, stageOf } from "./contact";
import { t } from "./messages";
import { Outbox } from "./outbox";
import { inbox, ownPrefix, site } from "./site";

export type Face = Partial<Schemas["WebInboxResponse"]>;

export interface QueuePosition {
  position: number;
  waiting: number;
  wait_ms?: { p50: number; p90: number } | null;
  /** When it was looked up, on the clock of the items. */
  at: number;
}

const NOTE_MS = 8_000;

export const storeAt = (prefix: () => string): Store => ({
  get: (key) => browserStore.get(prefix() + key),
  set: (key, value) => browserStore.set(prefix() + key, value),
  keys: () => browserStore.keys().flatMap((key) => (key.startsWith(prefix()) ? key.slice(prefix().length) : [])),
});
/** What the browser remembers for this customer. */
export const saved = storeAt(ownPrefix);

export const face = signal<Face>({});
export const conversation = signal<string | undefined>(undefined);
export const items = signal<Item[]>([]);
export const outbox = new Outbox(saved, () => items.peek(), () => conversation.peek() ?? saved.get("conversation") ?? undefined);
export const position = signal<QueuePosition | undefined>(undefined);
/** The seat of the agent who is typing. */
export const typist = signal<string | undefined>(undefined);
/** Set while the queue is outside its hours. */
export const closed = signal<Schemas["WebHoursResponse"] | undefined>(undefined);
/** Undefined while it is not known. */
export const isStaffed = signal<boolean | undefined>(undefined);
/** Display names, by seat. */
export const agentNames = signal<Record<string, string | undefined>>({});
export const nameAgent = (seat: string, name: string): void => void (agentNames.value = { ...agentNames.peek(), [seat]: visibleName(name) });
/** An overloaded node has put off a new contact. What the customer wrote waits in the outbox. */
export const isPutOff = signal(false);
export const mayCall = signal(false);
export const isElder = signal(false);
/** Where the "New messages" line stands. */
export const unreadAfter = signal<number | undefined>(undefined);
/** What the customer must know about their last action. */
export const note = signal<{ text: string; isGood: boolean } | undefined>(undefined);

export const newest = computed(() => items.value.at(-1)?.n ?? 0);
export const stage = computed((): Stage => (outbox.commands.value.some((one) => one.path === "begin") ? "waiting" : stageOf(items.value)));
export const isUnderWay = computed(() => stage.value !== "none" && stage.value !== "ended");
export const hasUnsent = computed(() => outbox.commands.value.some((one) => !one.failed));
export const isWithAi = computed(() => stage.value === "serving" && !!lastOf(items.value, "assigned")?.ai);
/** The last contact was refused, and the next would be too. Sending is then off, and the text stays in the field. */
export const isTurnedAway = computed(
  () => !!closed.value && !closed.value.takes_messages && stage.value === "ended" && lastOf(items.value, "ended")?.reason === "closed",
);
export const mayAskForPerson = computed(
  () => !isTurnedAway.value && !isLeftOpen(items.value) && (!isUnderWay.value || stage.value === "bot" || isWithAi.value),
);
export const isPersonFirst = computed(() => isElder.value || !!face.value.human_first);
/** The queue of the open contact, or else that of a new one. */
export const currentQueue = computed(() => lastOf(items.value, "queued", "ended")?.queue || site.value.queue);

/** The inbox's display name, if it has one, and its title. */
export const heading = computed(() => {
  const [name, title] = [face.value.name?.[language.value], face.value.title?.[language.value]];
  return [name !== inbox && name, title ?? t("title")].filter(Boolean).map((text) => visibleName(text)).join(" · ");
});

let noteTimer: number | undefined;
export function showNote(text?: string, isGood = false): void {
  note.value = text ? { text, isGood } : undefined;
  clearTimeout(noteTimer);
  noteTimer = setTimeout(() => (note.value = undefined), NOTE_MS);
}
