// The inbox of an administrator who has none yet: one step makes them an agent too.

import { Headset } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { submitted, useAction } from "../lib/hooks";
import { TextField } from "../settings/form";
import { becomeAgent, type Stored } from "../settings/team/roster";
import { Button } from "../ui/button";
import { Empty, Problem } from "../ui/feedback";
import { refreshStaff } from "./access";
import { t } from "./messages";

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
