// Loading, actions and form values for components.

import { useEffect, useRef, useState } from "preact/hooks";

export interface Loaded<T> {
  data?: T;
  error?: unknown;
  reload(): Promise<void>;
}

/**
 * Loads when `deps` change, and again `everyMs` after each answer while the tab is visible. Data stays through a failed refresh.
 * Answers to older `deps` are dropped.
 */
export function useLoad<T>(load: () => Promise<T> | T, deps: unknown[], everyMs?: number): Loaded<T> {
  const [, redraw] = useState({});
  const state = useRef<Loaded<T> & { deps: unknown[]; load: typeof load }>({ deps, load, reload: async () => {} }).current;
  if (deps.some((dep, at) => !Object.is(dep, state.deps[at]))) Object.assign(state, { deps, data: undefined, error: undefined });
  state.load = load;
  useEffect(() => {
    let [newest, timer, ended] = [0, 0, false];
    const mine = state.deps;
    const tick = (): unknown => (document.hidden ? (timer = setTimeout(tick, everyMs)) : run());
    async function run(): Promise<void> {
      if (ended) return;
      clearTimeout(timer);
      const turn = ++newest;
      let result: Partial<Loaded<T>>;
      try {
        result = { data: await state.load(), error: undefined };
      } catch (error) {
        result = { error };
      }
      if (ended || turn !== newest || state.deps !== mine) return;
      Object.assign(state, result);
      redraw({});
      if (everyMs) timer = setTimeout(tick, everyMs);
    }
    state.reload = run;
    run();
    return () => {
      ended = true;
      clearTimeout(timer);
    };
  }, [state.deps, everyMs]);
  return { data: state.data, error: state.error, reload: () => state.reload() };
}

export interface Action {
  busy: boolean;
  error?: unknown;
  run(action: () => Promise<unknown>): Promise<void>;
}

/** Runs what a button does, and keeps whether it is running and how it failed. */
export function useAction(): Action {
  const [state, set] = useState<{ busy: boolean; error?: unknown }>({ busy: false });
  async function run(action: () => Promise<unknown>): Promise<void> {
    set({ busy: true });
    try {
      await action();
      set({ busy: false });
    } catch (error) {
      set({ busy: false, error });
    }
  }
  return { ...state, run };
}

interface Binding {
  name: string;
  value: string;
  onInput(event: Event): void;
  onChange(event: Event): void;
}

/** A form's values, the attributes that bind a field to one of them, and a setter. */
export function useFields<V extends Record<string, string>>(first: V): [V, (name: keyof V & string) => Binding, (changed: Partial<V>) => void] {
  const [values, replace] = useState(first);
  function bind(name: keyof V & string): Binding {
    function take(event: Event): void {
      const { value } = event.currentTarget as HTMLInputElement;
      replace((before) => ({ ...before, [name]: value }));
    }
    return { name, value: values[name], onInput: take, onChange: take };
  }
  return [values, bind, (changed) => replace((before) => ({ ...before, ...changed }))];
}

/** A form's submit handler. */
export const submitted = (action: () => unknown) => (event: Event): void => {
  event.preventDefault();
  action();
};
