// What campaigns have for the customer: their open rows, and their wish not to be contacted again.

import { Ban } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { operations } from "../../api/operations";
import { desk, deskGrant } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { visible, visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Failure } from "../../ui/failure";
import { Badge } from "../../ui/feedback";
import { Confirm } from "../../ui/overlay";
import { fullId } from "../list/model";
import type { Chat } from "../state/chat";
import { t } from "./messages";
import { Facts, Section } from "./section";

type Customer = Schemas["CampaignCustomer"];

const api = operations("campaign-replies/", () => [desk, deskGrant.peek()?.me.tenant]);

export function Campaigns({ chat }: { chat: Chat }): VNode | null {
  const path = fullId(chat.conversation);
  // The customer may sign in during the chat.
  const known = chat.customerItems.value.some(({ kind }) => kind === "verified" || kind === "signed_in");
  const { data, error, reload } = useLoad(() => api.get<Customer>(`${path}/customer`), [path, known]);
  const [asked, ask] = useState<{ path: string; row?: Customer["open_rows"][number] }>();
  if (!data) return error ? <Section id="campaigns" title={t("campaigns")}><Failure error={error} /></Section> : null;
  if (!data.addresses.length) return null;
  const row = asked?.row;
  const title = row ? t("campaigns-close") : t("campaigns-opt-out");
  const confirm = (): Promise<void> => (row ? api.post(`${path}/close-row`, { campaign_id: row.campaign_id, row: row.row }) : api.post(`${path}/opt-out`)).then(reload);
  return (
    <Section id="campaigns" title={t("campaigns")}>
      {data.open_rows.map((open) => (
        <>
          <Facts facts={[[t("campaigns-name"), open.campaign], [t("context-customer"), open.name], [t("campaigns-attempts"), open.attempts]]} />
          {open.script && <p class="panel-note"><bdi>{visible(open.script)}</bdi></p>}
          <Button small kind="quiet" data-close-row={open.row} onClick={() => ask({ path, row: open })}>{t("campaigns-close")}</Button>
        </>
      ))}
      {data.opted_out
        ? <p><Badge id="customer-opted-out" tone="warn">{t("campaigns-opted-out")}</Badge></p>
        : <Button small kind="quiet" id="customer-opt-out" icon={Ban} onClick={() => ask({ path })}>{t("campaigns-opt-out")}</Button>}
      {asked?.path === path && (
        <Confirm title={title} action={title} onClose={() => ask(undefined)} onConfirm={confirm}>
          <p>{row ? t("campaigns-close-text", { name: visibleName(row.campaign) }) : t("campaigns-opt-out-text", { addresses: visibleName(data.addresses.join(", ")) })}</p>
        </Confirm>
      )}
    </Section>
  );
}
