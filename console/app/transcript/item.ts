// What a transcript is made of. Items are the `item` frames of docs/reference/protocol.md.

export interface Attachment {
  file: string;
  name: string;
  media_type: string;
  bytes: number;
}

export interface Profile {
  name?: string;
  email?: string;
  attributes?: Record<string, string>;
}

export interface Item {
  n: number;
  at: number;
  kind: string;
  /** Only staff get it. */
  conversation?: string;
  contact?: number | string;
  seat?: string;
  ai?: boolean;
  text?: string;
  file?: Attachment;
  erased?: boolean;
  expired?: boolean;
  /** It stands for an item that cannot be read now. */
  unavailable?: boolean;
  queue?: string;
  exit?: string;
  reason?: string;
  role?: string;
  why?: string;
  of?: number;
  due?: number;
  event?: string;
  /** The number of the video request that it answers or ends. */
  video?: number;
  offers?: string[];
  asks?: string[];
  question?: string;
  value?: number;
  order?: string;
  by?: string;
  late_ms?: number;
  profile?: Profile;
  task?: { reference: string | null; attributes: Record<string, unknown>; campaign?: unknown };
  tags?: string[];
  /** What the next message of the customer is, if it begins with `start`. */
  fact?: { kind: string; start: string };
  /** What happened in an AI agent's step. */
  summary?: { en: string; zh: string };
  /** The labels of the choices with which the next agent's message ends. */
  options?: string[];
  /** A review finding, and the numbers of the messages that are its evidence. */
  rule?: string;
  severity?: string;
  messages?: number[];
  /** It comes from a thread that was merged into this one, so its number is that thread's. */
  isMerged?: boolean;
  isThirdParty?: boolean;
}

/** The reader's own message that has no item yet. */
export interface Outgoing {
  id: string;
  /** A file's name stands for the file. */
  text: string;
  state: "sending" | "failed";
  /** An internal note. */
  isNote?: boolean;
  /** Replaces "Sending…" or "Not sent". */
  status?: string;
  /** Each of these adds a button to a failed message. */
  retry?(): void;
  discard?(): void;
}

/** Rejects if the file cannot be had. */
export type FetchFile = (file: Attachment, item: Item) => Promise<Blob>;

export const keyOf = (item: Item): string => (item.isMerged ? `${item.conversation}/${item.n}` : String(item.n));

/** Whether the node wrote it while no AI agent had the conversation, for example to acknowledge an e-mail. */
export function isAutomatic(item: Item, items: readonly Item[]): boolean {
  const last = item.kind === "ai" ? items.findLast(({ n, kind }) => n < item.n && (kind === "assigned" || kind === "began")) : undefined;
  return item.kind === "ai" && !last?.ai;
}
