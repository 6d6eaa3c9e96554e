// Uploads a spreadsheet. The server checks it first, and nothing is added until the reader has seen how it was read.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Query } from "../api/operations";
import { useAction, useLoad } from "../lib/hooks";
import { visible, visibleName } from "../lib/text";
import { binder, CheckField, TextField } from "../settings/form";
import { Button } from "../ui/button";
import { Failure } from "../ui/failure";
import { Loading, Notice, toast } from "../ui/feedback";
import { type Column, Field, Table } from "../ui/layout";
import { Dialog } from "../ui/overlay";
import { useSettled } from "../ui/paged";
import { api, type Import } from "./api";
import { t, word } from "./messages";

export function ImportReport({ report }: { report: Import }): VNode {
  const { added, duplicates, invalid, do_not_call, errors } = report;
  const columns: Column<Import["errors"][number]>[] = [
    { label: t("line"), cell: ({ line }) => line },
    { label: t("error"), cell: ({ message }) => visible(message) },
  ];
  return (
    <div class="stack campaigns-errors">
      <Notice id="import-counts" tone={invalid || !added ? "warn" : "good"}>
        {t(report.dry_run ? "import-checked" : "import-done", { added, duplicates, invalid })} {do_not_call > 0 && t("import-listed", { count: do_not_call })}
      </Notice>
      {errors.length > 0 && <Table id="import-errors" caption={t("error")} columns={columns} rows={errors} />}
      {report.skipped_lines.length > 0 && <p class="hint">{t("import-skipped", { lines: report.skipped_lines.join(", ") })}</p>}
      {invalid > errors.length && <p class="hint">{t("import-first", { count: errors.length })}</p>}
    </div>
  );
}

function Sample({ rows }: { rows: Import["sample"] }): VNode | null {
  const columns: Column<Import["sample"][number]>[] = [
    { label: t("addresses"), cell: (row) => visibleName(row.addresses?.join(", ")) },
    { label: t("attributes"), cell: (row) => <bdi>{visibleName([...new Set(Object.values(row.attributes ?? {}))].join(" · "))}</bdi> },
    { label: t("consent"), cell: (row) => <bdi>{visibleName(row.consent?.source) || t("no-consent")}</bdi> },
  ];
  return rows.length ? <><h3>{t("sample")}</h3><Table id="import-sample" caption={t("sample")} columns={columns} rows={rows} /></> : null;
}

interface UploadProps {
  path: string;
  /** A campaign's rows, which have attributes and consent. */
  hasRows?: boolean;
  query?: Query;
  added(): Promise<unknown>;
  close(): void;
}

export function UploadDialog({ path, hasRows, query, added, close }: UploadProps): VNode {
  const [file, setFile] = useState<File>();
  const [options, setOptions] = useState<{ sheet?: string; consent?: string; address_columns?: string }>({});
  const [bind, settled, action] = [binder(options, setOptions), useSettled(JSON.stringify(options)), useAction()];
  const send = (from: File, dry_run: boolean): Promise<Import> => api.upload(path, from, { ...query, ...options, dry_run });
  const { data: report, error } = useLoad(() => file && send(file, true), [file, settled]);
  const chosen = options.address_columns?.split(",").map((name) => name.trim()) ?? report?.columns.filter(({ role }) => role === "address").map(({ name }) => name) ?? [];
  const choose = (name: string, on: boolean): void => bind("address_columns").set((on ? [...chosen, name] : chosen.filter((one) => one !== name)).join() || undefined);
  async function add(from: File): Promise<void> {
    const { added: count, duplicates, invalid } = await send(from, false);
    await added();
    toast(t("import-done", { added: count, duplicates, invalid }), "good");
    close();
  }
  // A browser reports no change when the same file is chosen again after it was corrected.
  function forget(field: HTMLInputElement): void {
    field.value = "";
    setFile(undefined);
  }
  return (
    <Dialog wide id="upload-dialog" title={t("upload")} onClose={close}>
      <Field label={t("file")} hint={t(hasRows ? "file-rows-hint" : "file-hint")}>
        <input type="file" name="file" accept=".csv,.tsv,.txt,.xlsx" onClick={(event) => forget(event.currentTarget)} onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </Field>
      <div class="fields">
        <TextField label={t("sheet")} placeholder={t("automatic")} {...bind("sheet")} />
        <TextField label={t("address-columns")} placeholder={t("automatic")} {...bind("address_columns")} />
      </div>
      {hasRows && <TextField label={t("field-consent")} hint={t("upload-consent-hint")} {...bind("consent")} />}
      {file && !report && !error && <Loading />}
      {report && (
        <>
          <ImportReport report={report} />
          <fieldset class="entry-group">
            <legend>{t("columns")}</legend>
            <div class="campaigns-choices">
              {report.columns.map(({ name, role }) => (
                <CheckField data-column={name} label={visibleName(name)} hint={word("column", role)} value={chosen.includes(name)} set={(on) => choose(name, on)} />
              ))}
            </div>
          </fieldset>
          {hasRows && <Sample rows={report.sample} />}
        </>
      )}
      <Failure error={error ?? action.error} />
      <div class="row actions">
        <Button id="import" kind="primary" disabled={!report?.added || action.busy || settled !== JSON.stringify(options)} onClick={() => file && action.run(() => add(file))}>
          {t("import")}
        </Button>
      </div>
    </Dialog>
  );
}
