// A campaign's rows: search, export, and each row's attempts and answers.

import { Download, Trash2, Upload } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../api/client";
import { dateTime } from "../lib/dates";
import { UNKNOWN } from "../lib/format";
import { useAction, useLoad } from "../lib/hooks";
import { hrefOf } from "../lib/route";
import { visible, visibleName } from "../lib/text";
import { type Option, SelectField, TextField } from "../settings/form";
import { Button, IconButton } from "../ui/button";
import { readDispositions } from "../ui/dispositions";
import { Failure } from "../ui/failure";
import { Card, type Column, Pager, Table } from "../ui/layout";
import { agentName, agentNames, labelOf } from "../ui/names";
import { Confirm, Dialog } from "../ui/overlay";
import { useSettled } from "../ui/paged";
import { api, type Campaign, REFRESH_MS, type Row } from "./api";
import { t, word } from "./messages";
import { UploadDialog } from "./upload";

const PAGE_ROWS = 50;
const STATUSES = ["pending", "done", "erased"];

const resultOf = ({ status, result }: Row): string => (status === "done" && result ? word("result", result) : word("status", status));

/** An upload copies the column of names to `name`, which need not be shown twice. */
function ownAttributes({ attributes }: Row): [string, string][] {
  const { name, ...others } = attributes;
  return Object.entries(Object.values(others).includes(name) ? others : attributes);
}

function Facts({ title, facts }: { title?: string; facts: [string, unknown][] }): VNode | null {
  const known = facts.filter(([, value]) => value);
  if (!known.length) return null;
  return <>{title && <h3>{title}</h3>}<dl class="campaigns-facts">{known.map(([name, value]) => <><dt><bdi>{visibleName(name)}</bdi></dt><dd><bdi>{visible(value)}</bdi></dd></>)}</dl></>;
}

function RowDialog({ row, close }: { row: Row; close(): void }): VNode {
  const names = useLoad(() => agentNames(row.attempts.map(({ agent }) => agent?.toString())), []).data;
  const dispositions = useLoad(readDispositions, []).data;
  const columns: Column<Row["attempts"][number]>[] = [
    {
      label: t("time"),
      cell: ({ conversation, agent, started_at_ms }) => (conversation && agent ? <a href={hrefOf(["conversations"], { conversation })}>{dateTime(started_at_ms)}</a> : dateTime(started_at_ms)),
    },
    { label: t("address"), cell: ({ address }) => visibleName(row.addresses[address]) },
    { label: t("result"), cell: ({ result, detail }) => <>{word("result", result)} <small class="hint">{visibleName(detail)}</small></> },
    { label: t("agent"), cell: ({ agent }) => (agent ? <bdi>{agentName(names?.[agent], String(agent))}</bdi> : UNKNOWN) },
    { label: t("disposition"), cell: ({ disposition }) => labelOf(dispositions?.find(({ code }) => code === disposition), disposition) },
  ];
  const facts: [string, unknown][] = [
    [t("result"), resultOf(row)], [t("addresses"), row.addresses.join(", ")], [t("column-key"), row.key], [t("column-customer"), row.customer], [t("column-zone"), row.zone],
    [t("consent"), row.consent && t("consent-given", { source: row.consent.source })], [t("column-consent_at"), row.consent?.at], [t("not-before"), row.status === "pending" && row.not_before_ms && dateTime(row.not_before_ms)],
  ];
  return (
    <Dialog wide id="row-dialog" title={t("row-number", { number: row.number })} onClose={close}>
      <Facts facts={facts} />
      <Facts title={t("attributes")} facts={ownAttributes(row)} />
      <Facts title={t("answers")} facts={Object.entries(row.answers)} />
      <h3>{t("attempts")}</h3>
      <Table caption={t("attempts")} columns={columns} rows={row.attempts} />
    </Dialog>
  );
}

export function Rows({ campaign: { id, state, counts, settings }, changed }: { campaign: Campaign; changed(): Promise<void> }): VNode {
  const path = `campaigns/${id}`;
  const [{ typed = "", status, result, cursors }, set] = useState<{ typed?: string; status?: string; result?: string; cursors: number[] }>({ cursors: [] });
  const change = (changes: object): void => set((before) => ({ ...before, cursors: [], ...changes }));
  const [search, cursor, saving] = [useSettled(typed.trim()) || undefined, cursors.at(-1), useAction()];
  const { data, error, reload } = useLoad(
    () => api.get<Schemas["CampaignRows"]>(`${path}/rows`, { status, result, search, cursor, limit: PAGE_ROWS }),
    [status, result, search, cursor],
    // A search reads the whole list, so it is not repeated.
    search ? undefined : REFRESH_MS,
  );
  const [dialog, open] = useState<{ upload?: true; row?: Row; erase?: number }>({});
  const close = (): void => open({});
  const refresh = (): Promise<unknown> => Promise.all([changed(), reload()]);
  const options = (prefix: string, codes: string[]): Option[] => [["", t("all")], ...codes.map((code): Option => [code, word(prefix, code)])];
  const brief = (values: Iterable<string>): VNode => <bdi class="entry-text">{visibleName([...values].join(" · "))}</bdi>;
  const columns: Column<Row>[] = [
    { label: t("row"), cell: (row) => <Button small data-row={row.number} aria-label={t("row-number", { number: row.number })} onClick={() => open({ row })}>{row.number}</Button> },
    { label: t("addresses"), cell: (row) => visibleName(row.addresses.join(", ")) },
    { label: t("attributes"), cell: (row) => brief(new Set(Object.values(row.attributes))) },
    { label: t("result"), cell: resultOf },
    ...(data?.rows.some((row) => Object.keys(row.answers).length) ? [{ label: t("answers"), cell: (row: Row) => brief(Object.values(row.answers)) }] : []),
    { label: t("attempts-finished"), number: true, cell: (row) => row.attempts.filter((one) => one.result !== "skipped").length },
    {
      label: t("erase"),
      number: true,
      cell: ({ number, addresses }) => addresses.length > 0 && <IconButton small icon={Trash2} data-erase={number} label={t("erase-row", { number })} onClick={() => open({ erase: number })} />,
    },
  ];
  const save = (format: string): unknown => saving.run(() => api.download(`${path}/export`, `${settings.name}.${format}`, { format, status, result }));
  const actions = (
    <>
      {counts.rows > 0 && ["csv", "xlsx"].map((format) => (
        <Button small icon={Download} data-export={format} disabled={saving.busy} onClick={() => save(format)}>{t("export", { format: format.toUpperCase() })}</Button>
      ))}
      {state !== "stopped" && <Button small id="upload" kind={counts.rows ? "plain" : "primary"} icon={Upload} onClick={() => open({ upload: true })}>{t("upload")}</Button>}
    </>
  );
  return (
    <Card title={t("rows")} actions={actions}>
      {counts.rows > 0 && (
        <div class="fields" role="search">
          <TextField type="search" name="search" label={t("search")} value={typed} set={(to) => change({ typed: to })} />
          <SelectField name="status" label={t("state")} options={options("status", STATUSES)} value={status} set={(to) => change({ status: to })} />
          <SelectField name="result" label={t("result")} options={options("result", Object.keys(counts.results))} value={result} set={(to) => change({ result: to })} />
        </div>
      )}
      <Failure error={saving.error ?? error} />
      <Table id="rows" caption={t("rows")} columns={columns} rows={data?.rows ?? (error ? [] : undefined)} empty={counts.rows ? undefined : t("no-rows")} attributes={({ number }) => ({ key: number })} />
      <Pager previous={cursors.length > 0 && (() => change({ cursors: cursors.slice(0, -1) }))} next={!!data?.next_cursor && (() => change({ cursors: [...cursors, data.next_cursor] }))}>
        {data && t("rows-of", { from: cursors.length * PAGE_ROWS + 1, to: cursors.length * PAGE_ROWS + data.rows.length, of: data.total })}
      </Pager>
      {dialog.upload && <UploadDialog hasRows path={`${path}/import`} added={refresh} close={close} />}
      {dialog.row && <RowDialog row={dialog.row} close={close} />}
      {dialog.erase && (
        <Confirm title={t("erase-row", { number: dialog.erase })} action={t("erase")} onConfirm={() => api.delete(`${path}/rows/${dialog.erase}`).then(refresh)} onClose={close}>
          <p>{t("erase-text")}</p>
        </Confirm>
      )}
    </Card>
  );
}
