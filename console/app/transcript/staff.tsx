// A transcript as agents and supervisors read it.

import type { ComponentChildren, VNode } from "preact";
import type { FetchFile, Item, Outgoing } from "./item";

export interface StaffItemsProps {
  /** As the server sent them. Pass a new array when they change. */
  items: Item[];
  /** The customer's name. By default that of the newest `profile` item, or "Customer". */
  customer?: string;
  /** Called while rendering, so it may read signals and start a look-up. */
  agentName(seat: string, at: number): string;
  /** Whether the reader wrote it; such messages say "You". */
  isOwn?(seat: string, at: number): boolean;
  queueName?(queue: string): string;
  fetchFile: FetchFile;
  /** Pictures wait for a click, because each read is audited. */
  filesOnRequest?: boolean;
  /** Runs after `asWritten` and `withMails`, for example to add the messages of merged threads. */
  arrange?(items: Item[]): Item[];
  /** A whole `li` in place of the usual one, such as an e-mail's card. `undefined` keeps the usual one; `null` hides the item. */
  renderItem?(item: Item): VNode | null | undefined;
  /** A call's audio, from a `voicemail` item or a first `recording_started`. With it, these get a Play button. */
  fetchAudio?(item: Item): Promise<Blob>;
  /** The "New messages" line stands before the first incoming message after this number. */
  unreadAfter?: number;
  /** The number of a message to mark and scroll to. */
  match?: number;
}

export interface StaffTranscriptProps extends StaffItemsProps {
  id?: string;
  outgoing?: Outgoing[];
  /** Whether the customer is typing. */
  typing?: boolean;
  /** Where it opens: by default at the end, which it then follows. */
  opensAt?: "start" | "end";
  /** `li` elements above and below the items. */
  before?: ComponentChildren;
  after?: ComponentChildren;
  /** Offers "Show earlier messages" once all of `items` are shown. */
  onEarlier?(): void;
}

export const StaffItems = (props: StaffItemsProps): VNode => <>{props.items.length}</>;
export const StaffTranscript = (props: StaffTranscriptProps): VNode => <ol>{props.items.length}</ol>;
