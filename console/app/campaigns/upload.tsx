// Uploads a spreadsheet. The server checks it first, and nothing is added until the reader has seen how it was read.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError } from "../api/client";
import type { Query } from "../api/operations";
import { useAction, useLoad } from "../lib/hooks";
import { visible, visibleName } from "../lib/text";
import { binder, SelectField, TextField } from "../settings/form";
import { Button } from "../ui/button";
import { Failure } from "../ui/failure";
import { Loading, Notice, toast } from "../ui/feedback";
import { type Column, Field, Table } from "../ui/layout";
import { Dialog } from "../ui/overlay";
import { useSettled } from "../ui/paged";
import { api, type Import } from "./api";
import { ColumnMapping, type ListMapping } from "./mapping";
import { t, word } from "./messages";

function Notes({ id, label, notes, count }: { id: string; label: string; notes: Import["errors"]; count: number }): VNode {
  const columns: Column<Import["errors"][number]>[] = [
    { label: t("line"), cell: ({ sheet, line }) => <bdi>{sheet ? `${visibleName(sheet)}: ${line}` : line}</bdi> },
    { label, cell: ({ message }) => visible(message) },
  ];
  return (
    <>
      {notes.length > 0 && <Table id={id} caption={label} columns={columns} rows={notes} />}
      {count > notes.length && <p class="hint">{t("import-first", { count: notes.length, total: count })}</p>}
    </>
  );
}

export function ImportReport({ report }: { report: Import }): VNode {
  const { added, duplicates, invalid, do_not_call, withdrawn, left_out, warning_count, listed, refused_only_here } = report;
  const unread = report.sheets.filter(({ is_read }) => !is_read).map(({ name }) => visibleName(name));
  const counts = [
    t(report.dry_run ? "import-checked" : "import-done", { added, duplicates, invalid }),
    withdrawn > 0 && t("import-withdrawn", { count: withdrawn }),
    left_out > 0 && t("import-left-out", { count: left_out }),
    do_not_call > 0 && t("import-listed", { count: do_not_call }),
    listed > 0 && t("import-put-on-list", { count: listed }),
    refused_only_here > 0 && t("import-refused-only-here", { count: refused_only_here }),
    unread.length > 0 && t("import-unread", { sheets: unread.join(", ") }),
  ];
  return (
    <div class="stack campaigns-errors">
      <Notice id="import-counts" tone={invalid || warning_count || !(added || withdrawn) ? "warn" : "good"}>{counts.filter(Boolean).join(" ")}</Notice>
      <Notes id="import-errors" label={t("error")} notes={report.errors} count={invalid} />
      <Notes id="import-warnings" label={t("import-warning")} notes={report.warnings} count={warning_count} />
      {report.sheets.filter(({ skipped_lines }) => skipped_lines.length > 0).map(({ name, skipped_lines }) => (
        <p key={name} class="hint">{name && <bdi>{visibleName(name)}: </bdi>}{t("import-skipped", { lines: skipped_lines.join(", ") })}</p>
      ))}
    </div>
  );
}

function Sample({ rows }: { rows: Import["sample"] }): VNode | null {
  const columns: Column<Import["sample"][number]>[] = [
    { label: t("addresses"), cell: (row) => visibleName(row.addresses?.join(", ")) },
    { label: t("attributes"), cell: (row) => <bdi>{visibleName([...new Set(Object.values(row.attributes ?? {}))].join(" · "))}</bdi> },
    { label: t("consent"), cell: (row) => <bdi>{row.consent_refused ? t("meaning-refuse") : visibleName(row.consent?.source) || t("no-consent")}</bdi> },
  ];
  return rows.length ? <><h3>{t("sample")}</h3><Table id="import-sample" caption={t("sample")} columns={columns} rows={rows} /></> : null;
}

const REPEATS_MAX = 30;

/** A long file takes longer than one request. The same request then waits for the same import. */
async function untilDone(request: () => Promise<Import>): Promise<Import> {
  for (let repeats = 0; ; repeats++) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof ApiError && error.slug === "busy") || repeats === REPEATS_MAX) throw error;
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
  }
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
  const [options, setOptions] = useState<{ sheet?: string; consent?: string; scope?: string }>({});
  const [mapping, setMapping] = useState<ListMapping>({});
  const [bind, settled, action] = [binder(options, setOptions), useSettled(JSON.stringify(options)), useAction()];
  // A query is too short for a mapping.
  const send = (from: File, dry_run: boolean): Promise<Import> =>
    untilDone(() => api.upload(path, new Blob([JSON.stringify(mapping), "\n", from]), { ...query, ...options, mapping: "body", dry_run }));
  const { data: report, error } = useLoad(() => file && send(file, true), [file, settled, mapping]);
  async function add(from: File): Promise<void> {
    const { added: count, duplicates, invalid, withdrawn } = await send(from, false);
    await added();
    toast([t("import-done", { added: count, duplicates, invalid }), withdrawn > 0 && t("import-withdrawn", { count: withdrawn })].filter(Boolean).join(" "), "good");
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
        <input type="file" name="file" accept=".csv,.tsv,.txt,.xlsx,.zip,.gz" onClick={(event) => forget(event.currentTarget)} onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </Field>
      <div class="fields">
        <TextField label={t("sheet")} placeholder={t("automatic")} {...bind("sheet")} />
        {!hasRows && <SelectField label={t("scope")} options={[["", word("scope", "all")], ["marketing", word("scope", "marketing")]]} {...bind("scope")} />}
      </div>
      {hasRows && <TextField label={t("field-consent")} hint={t("upload-consent-hint")} {...bind("consent")} />}
      {file && !report && !error && <Loading />}
      {report && <ImportReport report={report} />}
      {file && <ColumnMapping hasRows={hasRows} columns={report?.columns} mapping={mapping} set={setMapping} />}
      {report && hasRows && <Sample rows={report.sample} />}
      <Failure error={error ?? action.error} />
      <div class="row actions">
        <Button id="import" kind="primary" disabled={!(report?.added || report?.withdrawn || report?.listed) || action.busy || settled !== JSON.stringify(options)} onClick={() => file && action.run(() => add(file))}>
          {t(report?.withdrawn ? "import-and-withdraw" : "import")}
        </Button>
      </div>
    </Dialog>
  );
}
