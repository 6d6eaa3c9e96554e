// The sections of the workplace, who may open each, and which one is on screen.

import { computed } from "@preact/signals";
import { Activity, BadgeCheck, CalendarClock, ChartColumn, GraduationCap, Inbox, type LucideIcon, Megaphone, MessagesSquare, Settings, Users, Waves } from "lucide-preact";
import { may, staffGrant } from "../api/session";
import { hasApprovals } from "../approvals/waiting";
import { route } from "../lib/route";
import { browserStore } from "../lib/storage";
import { hasInbox, page } from "./access";

export interface Section {
  name: string;
  icon: LucideIcon;
  isAllowed(): boolean;
  /** Many teams do without it. */
  isOptional?: boolean;
}

const PLANNING_ROLES = ["operator", "planner", "supervisor", "admin"];
const USED_FOR_MS = 30 * 86_400_000;
const isAtApprovals = computed(() => route.value.section === "approvals");

const SECTIONS: Section[] = [
  { name: "inbox", icon: Inbox, isAllowed: () => hasInbox.value || (!!staffGrant.value?.me.login && may("write_roster")) },
  { name: "live", icon: Activity, isAllowed: () => may("read_floor") },
  { name: "approvals", icon: BadgeCheck, isAllowed: () => may("act_at_any_seat") && (hasApprovals.value || isAtApprovals.value) },
  { name: "peak", icon: Waves, isOptional: true, isAllowed: () => may("simulate") },
  { name: "reports", icon: ChartColumn, isAllowed: () => may("read_figures") },
  { name: "campaigns", icon: Megaphone, isOptional: true, isAllowed: () => ["viewer", ...PLANNING_ROLES].includes(staffGrant.value?.me.role ?? "") },
  { name: "workforce", icon: CalendarClock, isOptional: true, isAllowed: () => hasInbox.value || PLANNING_ROLES.includes(staffGrant.value?.me.role ?? "") },
  { name: "training", icon: GraduationCap, isOptional: true, isAllowed: () => hasInbox.value || may("act_at_any_seat") },
  { name: "conversations", icon: MessagesSquare, isAllowed: () => may("read_transcripts") },
  { name: "customers", icon: Users, isAllowed: () => may("read_transcripts") },
  { name: "settings", icon: Settings, isAllowed: () => may("read_policy") },
];

export const allowedSections = computed(() => SECTIONS.filter((one) => one.isAllowed()));

/** Where an address without a section leads: the desk's to the person's inbox, and the console's past it. */
export const home = computed<Section | undefined>(
  () => allowedSections.value.find((one) => (page === "desk" && hasInbox.value) || one.name !== "inbox") ?? allowedSections.value[0],
);

/** It may be one that the role cannot open. */
export const section = computed(() => SECTIONS.find((one) => one.name === route.value.section) ?? home.value);

export const noteUse = ({ name }: Section): void => browserStore.set(`section.${name}`, String(Date.now()));

/** An optional section counts as used for 30 days after it was open. A planner uses them all, and so does the demonstration. */
export const isUsed = ({ name, isOptional }: Section): boolean =>
  !isOptional || staffGrant.value?.me.role === "planner" || !!document.getElementById("demonstration")
  || Date.now() - Number(browserStore.get(`section.${name}`)) < USED_FOR_MS;
