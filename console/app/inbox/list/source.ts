// One of the node's lists, and the reading of its pages.

import { signal } from "@preact/signals";
import type { Entry } from "./model";
import type { Summary } from "./summary";

const ROWS_MAX = 2_000;
const SETTLE_MS = 150;
const RETRY_MS = 5_000;
/** A renamed or erased customer changes no row's number, so a summary is read again after this long. */
const SUMMARY_KEPT_MS = 120_000;

export interface Loaded {
  entries: Entry[];
  total: number;
  /** Whether the node has more. */
  isCut: boolean;
}

/** Reads never overlap, and a change during one causes another. */
export class Source {
  readonly loaded = signal<Loaded | undefined>(undefined);
  readonly hasFailed = signal(false);
  private timer?: number;
  private isReading = false;
  private isOutdated = false;
  private turn = 0;

  constructor(private readonly read: () => Promise<Loaded>) {}

  get entries(): Entry[] {
    return this.loaded.value?.entries ?? [];
  }

  refresh(afterMs = SETTLE_MS): void {
    if (this.isReading) this.isOutdated = true;
    else this.timer ??= setTimeout(() => this.run(), afterMs);
  }

  reset(): void {
    clearTimeout(this.timer);
    Object.assign(this, { timer: undefined, isReading: false, isOutdated: false, turn: this.turn + 1 });
    this.loaded.value = undefined;
    this.hasFailed.value = false;
  }

  private async run(): Promise<void> {
    Object.assign(this, { timer: undefined, isReading: true, isOutdated: false });
    const { turn } = this;
    const loaded = await this.read().catch(() => undefined);
    if (turn !== this.turn) return;
    this.isReading = false;
    this.hasFailed.value = !loaded;
    if (!loaded) return this.refresh(RETRY_MS);
    if (JSON.stringify(loaded) !== JSON.stringify(this.loaded.peek())) this.loaded.value = loaded;
    if (this.isOutdated) this.refresh();
  }
}

export interface Page {
  entries: Entry[];
  next?: string | null;
  total?: number;
  isCut?: boolean;
}

/** Shared by the lists, so that a conversation keeps its name when it moves from one to another. */
const summaries = new Map<string, { summary: Summary; readAt: number }>();

export const forgetSummaries = (): void => summaries.clear();

/**
 * All pages of a list. `read` gives summaries to the entries whose last event is at or after `since`. They cost the node far more than
 * the rows do, so a page is first read without them, and again only if some are outdated.
 */
export async function readPages(read: (after?: string, since?: number) => Promise<Page>, withSummaries = true): Promise<Loaded> {
  for (const [conversation, { readAt }] of summaries) if (performance.now() - readAt > SUMMARY_KEPT_MS) summaries.delete(conversation);
  const isCold = withSummaries && summaries.size === 0;
  const entries: Entry[] = [];
  for (let after: string | undefined; ; ) {
    let page = await read(after, isCold ? 0 : undefined);
    const outdated = withSummaries && !isCold ? page.entries.filter(({ conversation, n }) => summaries.get(conversation)?.summary.n !== n) : [];
    if (outdated.length) page = await read(after, Math.min(...outdated.map(({ at }) => at)));
    for (const entry of page.entries) {
      if (entry.summary) summaries.set(entry.conversation, { summary: entry.summary, readAt: performance.now() });
      entries.push({ ...entry, summary: summaries.get(entry.conversation)?.summary });
    }
    after = page.next ?? undefined;
    if (!after || entries.length >= ROWS_MAX) return { entries, total: page.total ?? entries.length, isCut: Boolean(page.isCut || after) };
  }
}
