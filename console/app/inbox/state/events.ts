// A list of listeners.

export interface Events<Args extends unknown[]> {
  /** Returns the function that ends the subscription. */
  on(listener: (...args: Args) => unknown): () => void;
  emit(...args: Args): void;
}

export function events<Args extends unknown[]>(): Events<Args> {
  const listeners = new Set<(...args: Args) => unknown>();
  return {
    on(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    emit(...args) {
      for (const listener of [...listeners]) listener(...args);
    },
  };
}
