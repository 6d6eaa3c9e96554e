// The agent's own shifts, and the approver's requests.

import { CalendarCheck, CalendarDays } from "lucide-preact";
import type { WorkforcePage } from "../registry";
import { t } from "./messages";
import { MyShifts } from "./mine";
import { Requests } from "./requests";
import "./agents.css";

export const pages: WorkforcePage[] = [
  { id: "requests", group: "follow", icon: CalendarCheck, label: () => t("requests"), view: Requests, who: "supervisor", needsNode: true },
  { id: "my-shifts", group: "mine", icon: CalendarDays, label: () => t("my-shifts"), view: MyShifts, who: "agent", needsNode: true },
];
