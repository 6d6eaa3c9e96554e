// The do-not-call list. It holds only hashes, so an address can be looked up but the list cannot be shown.

import { Upload } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../api/client";
import { dateTime } from "../lib/dates";
import { submitted, useAction, useLoad } from "../lib/hooks";
import { visibleName } from "../lib/text";
import { LinesField, TextField } from "../settings/form";
import { Button } from "../ui/button";
import { Failure } from "../ui/failure";
import { Notice } from "../ui/feedback";
import { Card } from "../ui/layout";
import { Confirm } from "../ui/overlay";
import { api, type Import, mayUnlist } from "./api";
import { CountryField } from "./fields";
import { t, word } from "./messages";
import { ImportReport, UploadDialog } from "./upload";

type Entry = Schemas["DoNotCallEntry"];

export function DoNotCall(): VNode {
  const { data, error, reload } = useLoad(() => api.get<{ count: number; limit: number }>("do-not-call"), []);
  const [country, setCountry] = useState<string>();
  const [{ address, entry }, setLookup] = useState<{ address?: string; entry?: Entry }>({});
  const [{ addresses, report }, setAdded] = useState<{ addresses?: string[]; report?: Import }>({});
  const [dialog, open] = useState<"upload" | "remove">();
  const [checking, adding] = [useAction(), useAction()];
  const close = (): void => open(undefined);
  async function check(): Promise<void> {
    const found = await api.post<Entry>("do-not-call/check", { address, country });
    setLookup((now) => (now.address === address ? { address, entry: found } : now));
  }
  const changed = (): Promise<unknown> => Promise.all([reload(), entry && check()]);
  async function add(): Promise<void> {
    const done = await api.post<Import>("do-not-call", { addresses, country });
    setAdded({ addresses: done.invalid ? addresses : undefined, report: done });
    await changed();
  }
  return (
    <>
      <Failure error={error} />
      <Card id="listed" title={data ? t("listed-count", { ...data }) : t("loading")} lead={t("do-not-call-lead")}>
        <div class="row"><CountryField name="country" label={t("field-country")} hint={t("hint-country")} value={country} set={setCountry} /></div>
      </Card>
      <div class="columns">
        <Card title={t("list-add")} actions={<Button small id="upload" icon={Upload} onClick={() => open("upload")}>{t("upload")}</Button>}>
          <form class="stack" onSubmit={submitted(() => adding.run(add))}>
            <LinesField required name="addresses" label={t("addresses")} hint={t("one-per-line")} value={addresses} set={(to) => setAdded({ addresses: to })} />
            <div><Button id="list-add" type="submit" disabled={adding.busy}>{t("add")}</Button></div>
          </form>
          <Failure error={adding.error} />
          {report && <ImportReport report={report} />}
        </Card>
        <Card title={t("list-check")}>
          <form class="stack" onSubmit={submitted(() => checking.run(check))}>
            <TextField required name="address" label={t("address")} value={address} set={(to) => setLookup({ address: to })} />
            <div><Button id="list-check" type="submit" disabled={checking.busy}>{t("list-check")}</Button></div>
          </form>
          <Failure error={checking.error} />
          {entry && (
            <Notice id="list-entry" tone={entry.listed ? "warn" : "plain"}>
              {t(entry.listed ? "listed" : "not-listed", { address: visibleName(entry.address) })}{" "}
              {[entry.source && word("listed-by", entry.source), entry.scope && word("scope", entry.scope), entry.added_at_ms && dateTime(entry.added_at_ms)].filter(Boolean).join(" · ")}
            </Notice>
          )}
          {entry?.listed && mayUnlist() && <div><Button id="list-remove" onClick={() => open("remove")}>{t("list-remove")}</Button></div>}
        </Card>
      </div>
      {dialog === "upload" && <UploadDialog path="do-not-call/import" query={{ country }} added={changed} close={close} />}
      {dialog === "remove" && (
        <Confirm title={visibleName(entry?.address)} action={t("list-remove")} onConfirm={() => api.post("do-not-call/remove", { address: entry?.address }).then(changed)} onClose={close}>
          <p>{t("list-remove-text")}</p>
        </Confirm>
      )}
    </>
  );
}
