// The agent's calendar subscription. The node keeps no copy of its address, so it is shown once.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { base } from "../../api/client";
import { useAction } from "../../lib/hooks";
import { Copy } from "../../settings/form";
import { Button } from "../../ui/button";
import { Card } from "../../ui/layout";
import { Confirm } from "../../ui/overlay";
import { mine, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { dayLabel, dayOf } from "../time";
import { t } from "./messages";

export function Calendar({ createdMs, zone, onChange }: { createdMs?: number | null; zone: string; onChange(): Promise<void> }): VNode {
  const [address, setAddress] = useState("");
  const [question, setQuestion] = useState<"replace" | "revoke">();
  const { busy, error, run } = useAction();
  async function create(): Promise<void> {
    setAddress(base + (await mine.post<Schemas["WorkforceCalendarAddress"]>("me/calendar")).path);
    await onChange();
  }
  async function revoke(): Promise<void> {
    await mine.delete("me/calendar");
    setAddress("");
    await onChange();
  }
  return (
    <Card id="calendar" title={t("calendar")} lead={createdMs ? t("calendar-since", { date: dayLabel(dayOf(createdMs, zone)) }) : t("calendar-lead")}>
      {address && <Copy id="calendar-address" label={t("calendar-address")} text={address} hint={t("calendar-secret")} />}
      <Failure error={error} />
      <div class="row">
        {address && <a class="button primary" href={address.replace(/^https?/, "webcal")}>{t("calendar-open")}</a>}
        {!createdMs && <Button id="calendar-create" disabled={busy} onClick={() => run(create)}>{t("calendar-create")}</Button>}
        {createdMs && <Button id="calendar-replace" onClick={() => setQuestion("replace")}>{t("calendar-replace")}</Button>}
        {createdMs && <Button id="calendar-revoke" onClick={() => setQuestion("revoke")}>{t("calendar-revoke")}</Button>}
      </div>
      {question && (
        <Confirm title={t(`calendar-${question}`)} action={t(`calendar-${question}`)} onConfirm={question === "replace" ? create : revoke} onClose={() => setQuestion(undefined)}>
          <p>{t("calendar-stops")}</p>
        </Confirm>
      )}
    </Card>
  );
}
