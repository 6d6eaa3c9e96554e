// The pages of Settings for a tenant's resources.

import { Activity, Archive, Gauge, type LucideIcon, ShieldCheck } from "lucide-preact";
import type { SettingsPage } from "../form";
import { guidedForms } from "../forms/listing";
import type { Kind } from "./context";
import { ResourcePage } from "./editor";
import { ChannelHealth } from "./health";
import { aiAgents } from "./kinds/ai";
import { documents } from "./kinds/documents";
import { cards } from "./kinds/card";
import { mailboxes } from "./kinds/email";
import { inboxes } from "./kinds/inbox";
import { quotas, retention } from "./kinds/limits";
import { providers } from "./kinds/providers";
import { review } from "./kinds/review";
import { tools } from "./kinds/tool";
import { lines } from "./kinds/voice";
import { type Listing, listView } from "./list";
import { t } from "./messages";

const shared = (id: string, group: SettingsPage["group"], icon: LucideIcon) =>
  ({ id, group, icon, label: () => t(`page-${id}`), read: "read_webhooks", write: "write_accounts", kept: () => t("kept-resources") });

const listed = (listing: Listing, group: SettingsPage["group"]): SettingsPage => ({ ...shared(listing.id, group, listing.icon), view: listView(listing) });

const single = (kind: string, definition: Kind, group: SettingsPage["group"], icon: LucideIcon): SettingsPage =>
  ({ ...shared(kind, group, icon), view: ({ writable }) => <ResourcePage page={kind} kind={kind} definition={definition} writable={writable} single /> });

export const pages: SettingsPage[] = [
  { ...listed(inboxes, "channels"), read: "read_floor" },
  listed(mailboxes, "channels"),
  { ...listed(providers, "channels"), usedWith: ["wechat", "wecom", "channel"] },
  { ...listed(lines, "channels"), usedWith: ["voice"] },
  { id: "channels", group: "channels", icon: Activity, label: () => t("page-channels"), view: ChannelHealth, read: "read_floor" },
  { ...listed(aiAgents, "automation"), usedWith: ["ai"] },
  { ...listed(tools, "automation"), usedWith: ["ai", "tool"] },
  { ...listed(documents, "automation"), usedWith: ["ai", "document"] },
  { ...listed(guidedForms, "automation"), usedWith: ["ai", "form"] },
  { ...listed(cards, "automation"), usedWith: ["tool", "card"] },
  { ...single("review", review, "data", ShieldCheck), usedWith: ["review"] },
  single("retention", retention, "data", Archive),
  { ...single("quotas", quotas, "data", Gauge), usedWith: ["quotas"] },
];
