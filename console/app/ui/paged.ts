// Lists that the API gives a page at a time, and searches that wait for a pause in typing.

import { useEffect, useRef, useState } from "preact/hooks";

export interface PageOf<Row> {
  rows: Row[];
  next?: string | null;
  /** False while the history is behind the node. */
  current?: boolean;
}

export interface Paged<Row> {
  /** Undefined until the first page has come. */
  rows?: Row[];
  busy: boolean;
  error?: unknown;
  /** Loads the next page; undefined at the end. */
  more?: () => void;
  reload(): void;
}

const BEHIND_RETRY_MS = 2_000;
/** A page may be empty and still have a next one. So many are skipped before the reader is asked. */
const EMPTY_PAGES_MAX = 10;

/** Starts again when `key` changes. Rows of an older key are never returned. */
export function usePaged<Row>(load: (after?: string) => Promise<PageOf<Row>>, key: string): Paged<Row> {
  const [state, set] = useState<Partial<PageOf<Row>> & { key: string; busy: boolean; error?: unknown }>({ key, busy: true });
  const run = useRef({ turn: 0, timer: 0 }).current;
  function stop(): number {
    clearTimeout(run.timer);
    return ++run.turn;
  }
  async function fetchPage(before: Row[], after?: string): Promise<void> {
    const turn = stop();
    try {
      let page = await load(after);
      for (let skipped = 0; !page.rows.length && page.next && skipped < EMPTY_PAGES_MAX && turn === run.turn; skipped++) page = await load(page.next);
      if (turn !== run.turn) return;
      set({ key, busy: false, rows: [...before, ...page.rows], next: page.next });
      if (!after && !page.next && page.current === false) run.timer = setTimeout(() => fetchPage([]), BEHIND_RETRY_MS);
    } catch (error) {
      if (turn === run.turn) set((old) => ({ ...(old.key === key ? old : { key }), busy: false, error }));
    }
  }
  useEffect(() => {
    fetchPage([]);
    return () => void stop();
  }, [key]);
  const reload = (): void => void fetchPage([]);
  if (state.key !== key) return { busy: true, reload };
  const { rows, next, busy, error } = state;
  function more(): void {
    if (busy || !next) return;
    set({ ...state, busy: true });
    fetchPage(rows ?? [], next);
  }
  return { rows, busy, error, reload, more: next ? more : undefined };
}

/** The text, once it has stopped changing. An empty text counts at once. */
export function useSettled(text: string, afterMs = 250): string {
  const [settled, set] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => set(text), text ? afterMs : 0);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}
