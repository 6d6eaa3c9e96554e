// The schedule, and the shift types and people's terms that it is built from.

import { CalendarRange, Clock, Users } from "lucide-preact";
import type { WorkforcePage } from "../registry";
import { SchedulePage } from "./index";
import { t } from "./messages";
import { PeoplePage } from "./people";
import { ShiftTypesPage } from "./shift-types";

export const pages: WorkforcePage[] = [
  { id: "schedule", group: "plan", icon: CalendarRange, label: () => t("schedule"), view: SchedulePage, who: "supervisor" },
  { id: "shift-types", group: "setup", icon: Clock, label: () => t("shift-types"), view: ShiftTypesPage, who: "planner" },
  { id: "people", group: "setup", icon: Users, label: () => t("people"), view: PeoplePage, who: "planner" },
];
