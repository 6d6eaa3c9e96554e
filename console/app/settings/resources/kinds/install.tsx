// The widget's script tag, and the choices that it carries.

import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { base } from "../../../api/client";
import { useLoad } from "../../../lib/hooks";
import { visibleName } from "../../../lib/text";
import { Problem } from "../../../ui/feedback";
import { Card } from "../../../ui/layout";
import { binder, CheckField, Copy, type Option, SelectField } from "../../form";
import { editPolicy, listChannels, queueOptions } from "../api";
import type { Resource } from "../draft";
import { getAt, type Table, textsOf } from "../json";
import { t } from "../messages";
import { SavedPreview } from "./preview";
import { keepLook, lookOf, snippetOf } from "./snippet";

function allows({ settings, source }: Resource, queue: string): boolean {
  if (source === "file" && !settings.allow) return true;
  return [settings.queue, ...textsOf(getAt(settings, "/allow/queues"))].some((one) => one === queue || one === "*");
}

interface LookProps {
  inbox: string;
  /** The name under which the browser keeps the choices. */
  keptAs?: string;
  policy: Table;
  resource?: Resource;
  /** Of the fields' names. */
  prefix?: string;
  children?: ComponentChildren;
}

export function LookFields({ inbox, keptAs = inbox, policy, resource, prefix, children }: LookProps): VNode {
  const look = lookOf(keptAs);
  const bind = binder(look, (changed) => keepLook(keptAs, changed), prefix);
  const options = (codes: string[]): Option[] => [["", t("default")], ...codes.map((code): Option => [code, t(`option-${code}`)])];
  const isRefused = !!look.queue && !!resource && !allows(resource, look.queue);
  return (
    <>
      <div class="fields">
        {children}
        <SelectField label={t("widget-language")} options={options(["en", "zh"])} {...bind("lang")} />
        <SelectField label={t("queue")} hint={isRefused ? t("queue-not-allowed") : undefined} options={[["", t("default")], ...queueOptions(policy)]} {...bind("queue")} />
      </div>
      <div class="row resource-checks">
        <CheckField label={t("pre-chat-name")} {...bind("name")} />
        <CheckField label={t("pre-chat-email")} {...bind("email")} />
        <CheckField label={t("silent")} {...bind("silent")} />
        <CheckField label={t("discreet")} {...bind("discreet")} />
      </div>
      <Copy id="snippet" label={t("snippet")} hint={t("snippet-hint")} text={snippetOf(base, inbox, look)} />
    </>
  );
}

/** Needs no more than a viewer's permissions; `resources` is empty for them. */
export function Install({ resources }: { resources: Resource[] }): VNode | null {
  const { data, error } = useLoad(() => Promise.all([listChannels(), editPolicy()]), []);
  const [chosen, choose] = useState<string>();
  if (!data) return <Problem error={error} />;
  const inboxes = data[0].filter((one) => one.kind === "web");
  const inbox = inboxes.find((one) => one.name === chosen) ?? inboxes.find((one) => one.origins.length > 0) ?? inboxes[0];
  if (!inbox) return null;
  const resource = resources.find((one) => one.kind === "inbox" && one.name === inbox.name);
  return (
    <div class="resource-split">
      <div class="stack">
        <Card title={t("widget-title")}>
          <LookFields inbox={inbox.name} policy={data[1].document} resource={resource}>
            <SelectField label={t("inbox")} name="inbox" options={inboxes.map(({ name }) => [name, visibleName(name)])} value={inbox.name} set={choose} />
          </LookFields>
        </Card>
        <Card id="origins" title={t("origins")}>
          {inbox.origins.length === 0 && <p>{t("origins-none")}</p>}
          {inbox.origins.includes("*") ? <p>{t("origins-any")}</p> : inbox.origins.map((origin) => <code>{visibleName(origin)}</code>)}
        </Card>
      </div>
      <SavedPreview key={`${inbox.name}/${resource?.etag}`} inbox={inbox.name} look={lookOf(inbox.name)} />
    </div>
  );
}
