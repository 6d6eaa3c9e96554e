// The team's pages of Settings.

import { Award, CircleHelp, MessageSquareText, Users } from "lucide-preact";
import type { SettingsPage } from "../form";
import { Faq, Replies } from "./answers";
import { t } from "./messages";
import { People } from "./people";
import { Skills } from "./skills";

const worded = (id: string, kept: string) => ({ id, label: () => t(`tab-${id}`), kept: () => t(`kept-${kept}`) });

export const pages: SettingsPage[] = [
  { ...worded("people", "people"), group: "team", icon: Users, view: People, read: "read_floor", write: "write_roster" },
  { ...worded("skills", "policy"), group: "team", icon: Award, view: Skills, read: "read_policy", write: "write_policy" },
  { ...worded("replies", "data"), group: "automation", icon: MessageSquareText, view: Replies, read: "read_floor", write: "write_roster" },
  { ...worded("faq", "data"), group: "automation", icon: CircleHelp, view: Faq, usedWith: ["ai"], read: "read_policy", write: "write_policy" },
];
