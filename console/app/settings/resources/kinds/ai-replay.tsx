// Replays past messages on an AI agent's saved and unsaved settings, and lists the answers that differ.

import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import en from "../../../../l10n/en/ai-replay.ftl";
import zh from "../../../../l10n/zh/ai-replay.ftl";
import { ok, type Schemas } from "../../../api/client";
import { inTenant, may, staff } from "../../../api/session";
import { count } from "../../../lib/format";
import { useAction } from "../../../lib/hooks";
import { messages } from "../../../lib/language";
import { hrefOf } from "../../../lib/route";
import { visible, visibleName } from "../../../lib/text";
import { Button } from "../../../ui/button";
import { Badge, Notice } from "../../../ui/feedback";
import { type Column, Pager, Table } from "../../../ui/layout";
import { Segments } from "../../../ui/segments";
import { CheckField, Failure, Section } from "../../form";
import { useForm } from "../context";
import { type Draft, requestOf } from "../draft";
import { getAt, same, textOf } from "../json";
import { aiQueuesOf } from "./ai-queue";
import "./ai-replay.css";

const t = messages({ en, zh });

type Progress = Schemas["ReplayProgress"];
type Row = Schemas["ReplayRow"] & { contact: string };

const CHANGES = ["lost", "gained", "changed", "reworded", "choices", "failed"] as const;
const SIZES = [50, 200, 2000];
const MODELS = ["/model", "/model/second", "/embeddings"];
const PAGE_ROWS = 10;

/** Resolves when the stream ends, also if it is cut off. */
async function follow(name: string, body: Schemas["ReplayRequest"], signal: AbortSignal, take: (progress: Progress) => void): Promise<void> {
  const stream = await ok(staff.POST("/v1/tenants/{tenant}/resources/ai/{name}/replay", { params: { path: inTenant({ name }) }, body, signal, parseAs: "stream" }));
  const [reader, decoder] = [stream?.getReader(), new TextDecoder()];
  for (let rest = ""; ; ) {
    const chunk = await reader?.read().catch(() => undefined);
    if (!chunk?.value) return;
    const frames = (rest + decoder.decode(chunk.value, { stream: true })).split("\n\n");
    rest = frames.pop() ?? "";
    for (const frame of frames) if (frame.startsWith("data: ")) take(JSON.parse(frame.slice("data: ".length)) as Progress);
  }
}

const Answer = ({ outcome, text, choices, error, tool, form, by_model }: Schemas["ReplayAnswer"]): VNode => (
  <>
    <Badge tone={outcome === "answer" ? "good" : outcome === "failed" ? "bad" : "plain"}>{t(`outcome-${outcome}`)}</Badge>
    <p>{visible(text ?? error ?? choices.join("\n"))}</p>
    {by_model && <p class="hint">{t("by-model")}</p>}
    {tool && <p class="hint">{t("starts-tool", { name: visibleName(tool) })}</p>}
    {form && <p class="hint">{t("starts-form", { name: visibleName(form) })}</p>}
  </>
);

function Differences({ totals, rows }: { totals: Progress["totals"]; rows: Row[] }): VNode {
  const [{ change, first }, show] = useState({ change: "all", first: 0 });
  const listed = rows.filter((row) => change === "all" || row.change === change);
  const option = (value: string, total: number) => ({ value, label: `${t(`change-${value}`)} ${count(total)}`, attributes: { "data-change": value } });
  const options = [option("all", rows.length), ...CHANGES.filter((one, at) => at < 3 || totals[one] > 0).map((one) => option(one, totals[one]))];
  const turn = (to: number) => (to >= 0 && to < listed.length ? () => show({ change, first: to }) : undefined);
  const question = (row: Row): VNode => (
    <>
      <Badge>{t(`change-${row.change}`)}</Badge>
      <p><a href={hrefOf(["conversations", row.contact])} target="_blank" rel="opener">{visible(row.question)}</a></p>
    </>
  );
  const columns: Column<Row>[] = [
    { label: t("question"), cell: question },
    { label: t("before"), cell: (row) => <Answer {...row.before} /> },
    { label: t("after"), cell: (row) => <Answer {...row.after} /> },
  ];
  return (
    <>
      <Segments label={t("differences")} options={options} value={change} onChoose={(chosen) => show({ change: chosen, first: 0 })} />
      <Table id="replay-rows" caption={t("differences")} columns={columns} rows={listed.slice(first, first + PAGE_ROWS)} />
      <Pager previous={turn(first - PAGE_ROWS)} next={turn(first + PAGE_ROWS)} />
      <p class="hint">{t("totals", { same: count(totals.same), before: count(totals.tokens_before), after: count(totals.tokens_after) })}</p>
      <p class="hint">{t("not-run")}</p>
    </>
  );
}

export function AiReplay(): VNode | null {
  const { name, draft, saved, schema, policy, disabled } = useForm();
  const [size, setSize] = useState(200);
  const [agreed, setAgreed] = useState("");
  const [result, setResult] = useState<{ draft: Draft; rows: Row[]; last?: Progress }>();
  const [action, running] = [useAction(), useRef<AbortController | null>(null)];
  useEffect(() => () => running.current?.abort(), []);
  if (disabled || !may("read_transcripts") || aiQueuesOf(policy).length === 0) return null;

  const named = [saved?.settings, draft.settings].flatMap((settings) => MODELS.map((at) => textOf(getAt(settings, `${at}/address`)) || textOf(getAt(settings, `${at}/provider`))));
  const addresses = [...new Set(named)].filter(Boolean).join(", ");
  // Consent holds only for the addresses that it named.
  const maySend = addresses !== "" && agreed === addresses;
  async function start(): Promise<void> {
    running.current = new AbortController();
    const { signal } = running.current;
    const rows: Row[] = [];
    setResult({ draft, rows });
    await follow(name, { draft: requestOf(draft, schema, saved), messages: size, send_to_models: maySend }, signal, (last) => {
      if (last.row && last.contact) rows.push({ ...last.row, contact: last.contact });
      setResult({ draft, rows, last });
    }).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }
  const last = result?.last;
  const state = action.busy ? (last ? "running" : "preparing") : !last?.ended || last.error ? "stopped" : last.planned === 0 ? "empty" : "done";
  const sizes = SIZES.map((value) => ({ value, label: count(value), attributes: { "data-size": value } }));
  return (
    <Section id="ai-replay" title={t("title")} lead={t("lead")}>
      {addresses && <CheckField name="replay-consent" label={t("consent", { addresses: visible(addresses) })} hint={t("consent-hint")} disabled={action.busy} value={maySend} set={(is) => setAgreed(is ? addresses : "")} />}
      <div class="row">
        <span>{t("newest")}</span>
        <Segments label={t("newest")} options={sizes} value={size} onChoose={setSize} />
        <Button id="replay-start" disabled={action.busy || (addresses !== "" && !maySend)} onClick={({ currentTarget }) => currentTarget.form?.reportValidity() && action.run(start)}>{t("start")}</Button>
        {action.busy && <Button id="replay-stop" onClick={() => running.current?.abort()}>{t("stop")}</Button>}
      </div>
      <Failure error={action.error} />
      {action.busy && <progress aria-label={t("title")} max={last?.planned || 1} value={last?.totals.messages ?? 0} />}
      {result && !action.error && (
        <p id="replay-state" role="status" aria-busy={action.busy} data-state={state}>{t(`state-${state}`, { done: count(last?.totals.messages ?? 0), planned: count(last?.planned) })}</p>
      )}
      {action.busy && addresses && <p class="hint">{t("paced")}</p>}
      {last?.error && <Notice tone="bad">{t("ended-early")}<small lang="en">{visible(last.error)}</small></Notice>}
      {result && last && !same(result.draft, draft) && <Notice id="replay-outdated">{t("outdated")}</Notice>}
      {result && last && last.totals.messages > 0 && <Differences totals={last.totals} rows={result.rows} />}
    </Section>
  );
}
