// How long a tenant's data is kept, and its share of the server.

import type { VNode } from "preact";
import { visibleName } from "../../../lib/text";
import { Notice } from "../../../ui/feedback";
import type { Option } from "../../form";
import { type Kind, useForm } from "../context";
import { Choices, Part } from "../groups";
import { t } from "../messages";
import { Setting } from "../setting";

function Retention(): VNode {
  const { dirty } = useForm();
  return (
    <Part id="retention-periods">
      <Setting at="/messages_days" label="retention-messages" placeholder={t("for-ever")} />
      <Setting at="/files_days" label="retention-files" placeholder={t("retention-as-messages")} />
      <Setting at="/recordings_days" label="retention-recordings" placeholder={t("retention-as-files")} />
      <Setting at="/records_days" label="retention-records" placeholder={t("for-ever")} />
      {dirty && <div class="form-wide"><Notice>{t("retention-warning")}</Notice></div>}
    </Part>
  );
}

function Quotas(): VNode {
  const accounts = useForm().resources.filter((one) => "account" in one.settings).map(({ name }): Option => [name, visibleName(name)]);
  return (
    <>
      <Part id="quotas-storage">
        <Setting at="/files_mib" label="quotas-files" placeholder={t("default")} />
        <Setting at="/resource_files_mib" label="quotas-resource-files" placeholder="32" />
        <Setting at="/tool_writes_max" label="tool-writes-max" placeholder="10000" />
        <Setting at="/resources_max" label="quotas-resources" placeholder="200" />
        <Setting at="/audit_days" label="quotas-audit" placeholder={t("for-ever")} />
      </Part>
      <Part id="quotas-load">
        <Setting at="/web_sessions_per_second" label="quotas-sessions" placeholder={t("default")} />
        <Setting at="/admission_weight" label="quotas-weight" placeholder="1" />
        <Choices at="/priority_accounts" label="quotas-priority" options={accounts} />
      </Part>
    </>
  );
}

export const retention: Kind = { Fields: Retention, fileOnly: ["/audit_days"] };
export const quotas: Kind = { Fields: Quotas };
