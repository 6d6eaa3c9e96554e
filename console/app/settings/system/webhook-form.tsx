// The form for one webhook: its address, and the events that it gets.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { inTenant, staff } from "../../api/session";
import { Advanced, binder, CheckField, Editor, LinesField, Refusal, Section, TextField } from "../form";
import { same } from "../routing/policy";
import { FormPage, type Place } from "../team/list";
import { t } from "./messages";

type Hook = Schemas["Webhook"];
type Types = NonNullable<Schemas["CreateWebhook"]["types"]>;

const GROUPS = ["conversation", "contact", "message", "claim", "seat", "policy", "decision"];
const EVERYTHING = "*";
const isGroup = (type: string): boolean => type === EVERYTHING || GROUPS.some((group) => type === `${group}.*`);

export const typeText = (type: string): string => (isGroup(type) ? t(`events-${type === EVERYTHING ? "all" : type.slice(0, -2)}`) : type);

export function WebhookForm({ hook, place, saved }: { hook?: Hook; place: Place; saved(secret?: string): Promise<void> }): VNode {
  const [first] = useState(() => {
    const types = hook?.types ?? [EVERYTHING];
    return { url: hook?.url, bodies: hook?.include_bodies ?? false, groups: types.filter(isGroup), single: types.filter((type) => !isGroup(type)) as string[] | undefined };
  });
  const [draft, setDraft] = useState(first);
  const bind = binder(draft, setDraft, "", "");
  const { groups } = draft;
  const title = t(hook ? "edit-webhook" : "add-webhook");
  async function save(): Promise<void> {
    const bodyOf = (one: typeof draft) => ({ url: one.url?.trim() ?? "", types: [...one.groups, ...(one.single ?? [])] as Types, include_bodies: one.bodies });
    const [before, body] = [bodyOf(first), bodyOf(draft)];
    if (body.types.length === 0) throw new Refusal(() => t("no-events"));
    if (!hook) return saved((await ok(staff.POST("/v1/tenants/{tenant}/webhooks", { params: { path: inTenant() }, body }))).secret);
    // Only what was edited is sent, so that somebody else's change to the rest stays.
    const edited = Object.fromEntries(Object.entries(body).filter(([key, value]) => !same(value, before[key as keyof typeof before])));
    if (!same(edited, {})) await ok(staff.PATCH("/v1/tenants/{tenant}/webhooks/{id}", { params: { path: inTenant({ id: hook.id }) }, body: edited }));
    await saved();
  }
  const check = (type: string, name: string): VNode => (
    <CheckField
      key={type} label={typeText(type)} name={name} value={groups.includes(type)}
      set={(on) => bind("groups").set(on ? [...(type === EVERYTHING ? [] : groups), type] : groups.filter((one) => one !== type))}
    />
  );
  return (
    <FormPage title={title} back={t("tab-webhooks")} place={place}>
      <Editor title={title} dirty={!same(first, draft)} save={save} close={place.close}>
        <section class="card"><TextField label={t("webhook-url")} type="url" required bytes={2048} placeholder="https://" {...bind("url")} /></section>
        <Section title={t("events")}>
          {check(EVERYTHING, "all")}
          {!groups.includes(EVERYTHING) && <div class="fields">{GROUPS.map((group) => check(`${group}.*`, group))}</div>}
          <CheckField label={t("include-bodies")} hint={t("include-bodies-hint")} {...bind("bodies")} />
        </Section>
        <Advanced><LinesField label={t("single-events")} hint={t("single-events-hint")} {...bind("single")} pointer="/types" /></Advanced>
      </Editor>
    </FormPage>
  );
}
