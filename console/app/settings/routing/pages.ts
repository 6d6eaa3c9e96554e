// The pages of Settings that are forms over the routing policy.

import { Clock, Layers, ListChecks, Smile, Split, Ticket, Waves } from "lucide-preact";
import type { SettingsPage } from "../form";
import { Codes } from "./codes";
import { Hours } from "./hours";
import { t } from "./messages";
import { Plans } from "./plans";
import { Queues } from "./queues";
import { Rules } from "./rules";
import { Surveys } from "./surveys";
import { Tickets } from "./tickets";

const overPolicy = (id: string) => ({ id, label: () => t(`tab-${id}`), kept: () => t("kept-policy"), read: "read_policy", write: "write_policy" });

export const pages: SettingsPage[] = [
  { ...overPolicy("queues"), group: "routing", icon: Layers, view: Queues },
  { ...overPolicy("hours"), group: "routing", icon: Clock, view: Hours },
  { ...overPolicy("rules"), group: "routing", icon: Split, view: Rules },
  { ...overPolicy("plans"), group: "routing", icon: Waves, view: Plans, usedWith: [] },
  { ...overPolicy("tickets"), group: "routing", icon: Ticket, view: Tickets },
  { ...overPolicy("codes"), group: "team", icon: ListChecks, view: Codes },
  { ...overPolicy("surveys"), group: "data", icon: Smile, view: Surveys },
];
