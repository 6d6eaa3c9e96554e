// The page of adherence.

import { UserCheck } from "lucide-preact";
import type { WorkforcePage } from "../registry";
import { AdherencePage } from "./index";
import { t } from "./messages";

export const pages: WorkforcePage[] = [
  { id: "adherence", group: "follow", icon: UserCheck, label: () => t("adherence"), view: AdherencePage, who: "supervisor", needsNode: true },
];
