// The pages of adherence: everybody's, and the agent's own.

import { UserCheck } from "lucide-preact";
import type { WorkforcePage } from "../registry";
import { AdherencePage } from "./index";
import { t } from "./messages";
import { MyAdherence } from "./mine";

export const pages: WorkforcePage[] = [
  { id: "adherence", group: "follow", icon: UserCheck, label: () => t("adherence"), view: AdherencePage, who: "supervisor", needsNode: true },
];

/** Apart, because it comes after the agent's shifts. */
export const ownPages: WorkforcePage[] = [
  { id: "my-adherence", group: "mine", icon: UserCheck, label: () => t("my-adherence"), view: MyAdherence, who: "agent", needsNode: true },
];
