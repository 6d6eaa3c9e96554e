// The first-run checklist. Nothing is ticked by hand: each step is read from the tenant.

import { Bot, Check, Clock, type LucideIcon, Mail, MessageCircle, MessageSquareText, MessagesSquare, Phone, Rocket, Send, Users } from "lucide-preact";
import type { VNode } from "preact";
import { base, ok } from "../api/client";
import { inTenant, staff } from "../api/session";
import { useLoad } from "../lib/hooks";
import { hrefOf } from "../lib/route";
import { Badge, Loading, Problem } from "../ui/feedback";
import { Page } from "../ui/layout";
import { type Step, stepsOf, type TenantState } from "./checklist-steps";
import type { SettingsPage } from "./form";
import { editPolicy, listResources } from "./resources/api";
import { t } from "./resources/messages";
import "./checklist.css";

const ICONS: Record<string, LucideIcon> = {
  team: Users, widget: MessageCircle, email: Mail, contact: Send, ai: Bot, hours: Clock, replies: MessageSquareText, messaging: MessagesSquare, voice: Phone,
};
const REFRESH_MS = 15_000;

async function readState(): Promise<TenantState> {
  const path = inTenant();
  const [resources, { agents }, { document }, { replies }, open, ended] = await Promise.all([
    listResources(),
    ok(staff.GET("/v1/tenants/{tenant}/agents", { params: { path } })),
    editPolicy(),
    ok(staff.GET("/v1/tenants/{tenant}/replies", { params: { path } })),
    ok(staff.GET("/v1/tenants/{tenant}/contacts", { params: { path, query: { limit: 1 } } })),
    // A server may keep no history.
    ok(staff.GET("/v1/tenants/{tenant}/history", { params: { path, query: { from: "2020-01-01", limit: 1 } } })).catch(() => undefined),
  ]);
  return { resources, agents, policy: document, replies: replies.length, hasContacts: open.contacts.length > 0 || !!ended?.contacts.length };
}

function Checklist(): VNode {
  const { data, error } = useLoad(readState, [], REFRESH_MS);
  const steps = data ? stepsOf(data) : [];
  const needed = steps.filter((step) => !step.optional);
  const [done, next] = [needed.filter((step) => step.done).length, needed.find((step) => !step.done)];
  const inboxes = data?.resources.filter((one) => one.kind === "inbox") ?? [];
  const inbox = inboxes.find((one) => one.source === "api") ?? inboxes[0];
  function row(step: Step): VNode {
    const Icon = step.done ? Check : ICONS[step.id];
    const link = step.id === "contact" && inbox ? { href: `${base}chat/?${new URLSearchParams({ inbox: inbox.name })}`, target: "_blank" } : { href: hrefOf(["settings", ...step.path]) };
    return (
      <li key={step.id} data-step={step.id} data-done={String(step.done)}>
        <span class="checklist-mark"><Icon size={18} aria-hidden /></span>
        <div class="grow heading"><h3>{t(`step-${step.id}`)}</h3><p class="hint">{t(`step-${step.id}-hint`)}</p></div>
        {step.done && <Badge tone="good">{t("step-done")}</Badge>}
        {step.stuck && <Badge tone="warn">{t("step-stuck")}</Badge>}
        <a class={step === next ? "button primary" : "button"} {...link}>{t(step.done && step.id !== "contact" ? "step-manage" : `step-${step.id}-action`)}</a>
      </li>
    );
  }
  return (
    <Page title={t("page-start")} lead={t("page-start-hint")}>
      <Problem error={error} />
      {!data && !error && <Loading />}
      {data && (
        <>
          <section class="card checklist" id="checklist">
            <header class="row">
              <h2 class="grow">{t(next ? "steps-needed" : "steps-finished")}</h2>
              <span class="hint" id="progress">{t("steps-done", { done, total: needed.length })}</span>
              <progress aria-labelledby="progress" value={done} max={needed.length} />
            </header>
            <ol>{needed.map(row)}</ol>
          </section>
          <section class="card checklist"><h2>{t("steps-optional")}</h2><ul>{steps.filter((step) => step.optional).map(row)}</ul></section>
        </>
      )}
    </Page>
  );
}

export const checklist: SettingsPage = { id: "start", group: "start", icon: Rocket, label: () => t("page-start"), view: Checklist, read: "write_accounts" };
