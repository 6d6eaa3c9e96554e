// What the browser remembers. Where storage is forbidden, pages work until they are reloaded.

export interface Store {
  get(key: string): string | null;
  /** Null removes the key. */
  set(key: string, value: string | null): void;
  keys(): string[];
}

function over(storage: () => Storage): Store {
  const memory = new Map<string, string | null>();
  return {
    get(key) {
      try {
        return memory.has(key) ? (memory.get(key) ?? null) : storage().getItem(`tidegate.${key}`);
      } catch {
        return null;
      }
    },
    set(key, value) {
      try {
        if (value === null) storage().removeItem(`tidegate.${key}`);
        else storage().setItem(`tidegate.${key}`, value);
        memory.delete(key);
      } catch {
        memory.set(key, value);
      }
    },
    keys() {
      try {
        const stored = Object.keys(storage()).flatMap((key) => /^tidegate\.(.*)$/s.exec(key)?.[1] ?? []);
        return [...stored, ...memory.keys()];
      } catch {
        return [...memory.keys()];
      }
    },
  };
}

/** Whether this is the frame in which an agent practises. */
export const isPracticeFrame = globalThis.document?.getElementById("page")?.dataset.page === "practice";

/** Keeps the practice frame away from the real desk's tokens, drafts and outbox. */
function forbidden(): Storage {
  throw new Error("The practice frame has no storage");
}

export const browserStore = over(isPracticeFrame ? forbidden : () => localStorage);
export const tabStore = over(isPracticeFrame ? forbidden : () => sessionStorage);

/** Whether what a tab stores outlasts its page. */
export function hasStorage(): boolean {
  try {
    return sessionStorage.length >= 0;
  } catch {
    return false;
  }
}
