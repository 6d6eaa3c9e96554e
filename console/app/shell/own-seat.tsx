// What an administrator sees in place of an inbox: the step that makes them an agent too, or that theirs is open in another tenant.

import { ArrowLeftRight, Headset } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { submitted, useAction } from "../lib/hooks";
import { TextField } from "../settings/form";
import { becomeAgent, type Stored } from "../settings/team/roster";
import { Button } from "../ui/button";
import { Empty, Problem } from "../ui/feedback";
import { hasWorkHere, isInboxMovable, moveInbox, refreshStaff } from "./access";
import { t } from "./messages";
import { labelOf, showTenant, tenantLabel } from "./tenants";

export function InboxElsewhere({ id }: { id: number }): VNode {
  const names = { there: labelOf(id), here: tenantLabel.value };
  return (
    <div class="shell-middle" id="inbox-elsewhere">
      <h1 class="unseen">{t("section-inbox")}</h1>
      <Empty icon={ArrowLeftRight} title={t("elsewhere", names)}>
        {isInboxMovable() && <p>{t(hasWorkHere.value ? "elsewhere-busy" : "elsewhere-lead", names)}</p>}
        <Button id="inbox-return" kind="primary" onClick={() => showTenant(id)}>{t("elsewhere-return", names)}</Button>
        {isInboxMovable() && <Button id="inbox-move" disabled={hasWorkHere.value} onClick={moveInbox}>{t("elsewhere-move", names)}</Button>}
      </Empty>
    </div>
  );
}

export function TakeConversations(): VNode {
  const [name, setName] = useState<string>();
  const [stored] = useState<Stored>({});
  const { busy, error, run } = useAction();
  const take = (): unknown => busy || run(() => becomeAgent(name ?? "", stored).then(refreshStaff));
  return (
    <div class="shell-middle">
      <h1 class="unseen">{t("section-inbox")}</h1>
      <Empty icon={Headset} title={t("take")}>
        <p>{t("take-lead")}</p>
        <form class="stack shell-take" aria-busy={busy} onSubmit={submitted(take)}>
          <TextField label={t("take-name")} hint={t("take-name-hint")} name="own-name" autocomplete="name" pattern=".*\S.*" required bytes={64} value={name} set={setName} />
          <Problem error={error} />
          <Button id="take-conversations" type="submit" kind="primary">{t("take-submit")}</Button>
        </form>
      </Empty>
    </div>
  );
}
