// A week on screen: its edits in order, undo and redo, and the simulation that follows them.

import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError } from "../../api/client";
import { language } from "../../lib/language";
import { api, path } from "../api";
import type { Edit, Evaluated, View } from "./model";

interface State {
  view?: View;
  error?: unknown;
  undo: Edit[][];
  redo: Edit[][];
}

export interface Editing {
  view?: View;
  error?: unknown;
  /** Rejects if the edits are refused. */
  apply(edits: Edit[]): Promise<void>;
  /** The same, but a refusal becomes `error`. */
  attempt(edits: Edit[]): void;
  undo?(): void;
  redo?(): void;
  reload(): Promise<void>;
}

const versionOf = (isPublished: boolean) => ({ version: isPublished ? "published" : undefined });

export function useEditing(week: string, isPublished: boolean): Editing {
  const [, redraw] = useState({});
  const state = useRef<State & { last: Promise<unknown> }>({ undo: [], redo: [], last: Promise.resolve() }).current;
  const set = (changed: Partial<State>): void => redraw({ ...Object.assign(state, changed) });
  const fail = (error: unknown): void => set({ error });
  /** Each request names the revision that the one before it made, so they go one at a time. */
  function inTurn(request: () => Promise<void>): Promise<void> {
    const result = state.last.then(request);
    state.last = result.catch(() => {});
    return result;
  }
  async function read(): Promise<void> {
    const view = await api.get<View>(path`schedules/${week}`, versionOf(isPublished));
    // What undoes an edit fits only the schedule that the edit made.
    set({ view, error: undefined, ...(view.revision !== state.view?.revision && { undo: [], redo: [] }) });
  }
  async function send(edits: Edit[] | undefined, stacks: (inverse: Edit[]) => Partial<State>): Promise<void> {
    if (!edits?.length) return;
    try {
      const { schedule, undo } = await api.post<{ schedule: View; undo: Edit[] }>(path`schedules/${week}/edits`, { revision: state.view?.revision, edits });
      set({ view: schedule, error: undefined, ...stacks(undo) });
    } catch (error) {
      if (error instanceof ApiError && error.slug === "stale-revision") await read();
      throw error;
    }
  }
  const apply = (edits: Edit[]): Promise<void> => inTurn(() => send(edits, (inverse) => ({ undo: [...state.undo, inverse], redo: [] })));
  function step(from: "undo" | "redo", to: "undo" | "redo"): (() => void) | undefined {
    const request = (): Promise<void> => send(state[from].at(-1), (inverse) => ({ [from]: state[from].slice(0, -1), [to]: [...state[to], inverse] }));
    return state[from].length > 0 ? () => inTurn(request).catch(fail) : undefined;
  }
  const reload = (): Promise<void> => inTurn(read).catch(fail);
  useEffect(() => void reload(), [language.value]);
  return { view: state.view, error: state.error, apply, attempt: (edits) => apply(edits).catch(fail), undo: step("undo", "redo"), redo: step("redo", "undo"), reload };
}

export interface Simulation {
  result?: Evaluated;
  /** The result of the revision before. */
  before?: Evaluated;
  error?: unknown;
  isStale: boolean;
  retry(): void;
}

/** One simulation runs at a time. Edits made meanwhile share the next. */
export function useSimulation(view: View | undefined, isPublished: boolean): Simulation {
  const [state, set] = useState<Pick<Simulation, "result" | "before" | "error"> & { of?: View }>({});
  const isRunning = useRef(false);
  useEffect(() => {
    if (!view || view === state.of || isRunning.current) return;
    isRunning.current = true;
    const before = state.result?.revision === view.revision ? state.before : state.result;
    api.get<Evaluated>(path`schedules/${view.week}/evaluation`, versionOf(isPublished)).then((result) => ({ result, before }), (error) => ({ error })).then((outcome) => {
      isRunning.current = false;
      set({ ...outcome, of: view });
    });
  }, [view, state]);
  return { ...state, isStale: state.of !== view, retry: () => set({}) };
}
