// What a workforce page tells the frame about itself, and its address.

import type { LucideIcon } from "lucide-preact";
import type { ComponentType } from "preact";
import { hrefOf } from "../lib/route";
import type { Who } from "./api";

export const GROUPS = ["plan", "follow", "setup", "mine"] as const;

export interface WorkforcePage {
  /** The address is `#/workforce/ID`. */
  id: string;
  group: (typeof GROUPS)[number];
  icon: LucideIcon;
  label(): string;
  /** `parts` is the address after `#/workforce/ID/`. */
  view: ComponentType<{ parts: string[] }>;
  who: Who;
  /** `tidegate planner` does not have it. */
  needsNode?: boolean;
}

export const href = (id: string, parts: (string | number)[] = [], query?: Parameters<typeof hrefOf>[1]): string => hrefOf(["workforce", id, ...parts], query);
