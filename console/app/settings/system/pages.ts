// The pages of Settings for administrators and developers.

import { Activity, Building2, FileCode, KeySquare, ScrollText, Webhook } from "lucide-preact";
import { staffGrant } from "../../api/session";
import type { SettingsPage } from "../form";
import { Audit } from "./audit";
import { t } from "./messages";
import { PolicyText } from "./policy-text";
import { Status } from "./status";
import { Tenants } from "./tenants";
import { Tokens } from "./tokens";
import { Webhooks } from "./webhooks";

const page = (id: string) => ({ id, group: "system" as const, usedWith: [], label: () => t(`tab-${id}`) });

export const pages: SettingsPage[] = [
  { ...page("policy"), icon: FileCode, view: PolicyText, read: "read_policy", write: "write_policy", kept: () => t("kept-policy") },
  { ...page("tokens"), icon: KeySquare, view: Tokens, read: "manage_tokens" },
  { ...page("webhooks"), icon: Webhook, view: Webhooks, read: "read_webhooks", write: "manage_webhooks" },
  { ...page("audit"), icon: ScrollText, view: Audit, read: "read_audit" },
  { ...page("tenants"), icon: Building2, view: Tenants, read: "write_accounts", label: () => t(staffGrant.value?.me.tenant ? "export" : "tab-tenants") },
  { ...page("status"), icon: Activity, view: Status, read: "read_figures", everyTenant: true },
];
