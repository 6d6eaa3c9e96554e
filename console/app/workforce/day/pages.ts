// The page that follows today.

import { Activity } from "lucide-preact";
import type { WorkforcePage } from "../registry";
import { DayPage } from "./day";
import { t } from "./messages";

export const pages: WorkforcePage[] = [{ id: "day", group: "follow", icon: Activity, label: () => t("day-title"), view: DayPage, who: "supervisor", needsNode: true }];
