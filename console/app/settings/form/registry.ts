// What a page of Settings tells the frame about itself.

import type { LucideIcon } from "lucide-preact";
import type { ComponentType } from "preact";

export const GROUPS = ["start", "team", "channels", "routing", "automation", "data", "system"] as const;

export interface PageProps {
  /** Whether the reader has the page's `write` permission. */
  writable: boolean;
  /** The address after `#/settings/ID/`. */
  parts: string[];
}

export interface SettingsPage {
  /** The address is `#/settings/ID`. */
  id: string;
  group: (typeof GROUPS)[number];
  icon: LucideIcon;
  label(): string;
  view: ComponentType<PageProps>;
  /** The permission that shows the page. */
  read: string;
  write?: string;
  /** The page covers every tenant, so a user who is bound to one does not see it. */
  everyTenant?: boolean;
  /** The page is under More, unless the tenant has a resource of one of these kinds. */
  usedWith?: string[];
  /** How the page relates to the configuration file: a note that the frame offers below it. */
  kept?(): string;
}
