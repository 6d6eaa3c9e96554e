// The registry of commands: what the command bar lists, what shortcuts run, and what the help shows.

import { signal } from "@preact/signals";
import type { LucideIcon } from "lucide-preact";
import { useLayoutEffect, useRef } from "preact/hooks";

export interface InboxCommand {
  label: string;
  run(): unknown;
  /** Such as `Alt N` or `Alt /`. Shortcuts with Alt are bound by this; others are only shown. */
  keys?: string;
  icon?: LucideIcon;
}

/** Returns the commands that are possible at this moment. Entries that are false are left out. */
export type CommandSource = () => (InboxCommand | false | null | undefined)[];

const sources = signal<CommandSource[]>([]);

/** Returns the function that removes them. */
export function registerCommands(source: CommandSource, place: "first" | "last" = "last"): () => void {
  sources.value = place === "first" ? [source, ...sources.peek()] : [...sources.peek(), source];
  return () => void (sources.value = sources.peek().filter((one) => one !== source));
}

/** Registers commands while a component is mounted. */
export function useCommands(source: CommandSource): void {
  const latest = useRef(source);
  latest.current = source;
  useLayoutEffect(() => registerCommands(() => latest.current()), []);
}

export const possibleCommands = (): InboxCommand[] => sources.peek().flatMap((source) => source().filter((one) => !!one));
