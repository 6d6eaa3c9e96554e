// The pages of this folder.

import { CalendarHeart, ChartLine, FileSpreadsheet, Medal, Target, UsersRound } from "lucide-preact";
import type { WorkforcePage } from "../registry";
import { AccuracyPage } from "./accuracy";
import { DataPage } from "./data";
import { EventsPage } from "./events";
import { ForecastPage } from "./forecast";
import { LevelsPage } from "./levels";
import { t } from "./messages";
import { StaffingPage } from "./staffing";
import "./forecast.css";

export const pages: WorkforcePage[] = [
  { id: "data", group: "plan", icon: FileSpreadsheet, label: () => t("data"), view: DataPage, who: "planner" },
  { id: "forecast", group: "plan", icon: ChartLine, label: () => t("forecast"), view: ForecastPage, who: "planner" },
  { id: "staffing", group: "plan", icon: UsersRound, label: () => t("staffing"), view: StaffingPage, who: "planner" },
  { id: "accuracy", group: "follow", icon: Target, label: () => t("accuracy"), view: AccuracyPage, who: "planner" },
  { id: "levels", group: "follow", icon: Medal, label: () => t("levels"), view: LevelsPage, who: "planner", needsNode: true },
  { id: "events", group: "setup", icon: CalendarHeart, label: () => t("events"), view: EventsPage, who: "planner" },
];
