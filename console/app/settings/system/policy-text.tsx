// The policy as text: validation, a diff against the active policy, earlier versions and rollback.

import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { inTenant, may, staff, staffGrant, tenant } from "../../api/session";
import { dateTime } from "../../lib/dates";
import { useAction, useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Badge, Problem } from "../../ui/feedback";
import { Card, type Column, Field, Page, Table } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { Failure, type PageProps, Refusal } from "../form";
import { activate, type ActivePolicy, isOvertaken, readPolicy, validate } from "../routing/policy";
import { actionColumn, Pending } from "../team/list";
import { Diff } from "./diff";
import { t } from "./messages";

interface Draft {
  text: string;
  /** The hash of the policy that the text was compared with. */
  base: string;
}

/** Unsaved texts by reader and tenant. They outlive a visit to another page. */
const drafts = new Map<string, Draft>();
const warn = (event: Event): void => event.preventDefault();

const short = (hash: string): string => hash.slice(0, 8);

/** Activates a text, unless another policy became active since the user saw the diff. */
async function replace({ text, base }: Draft, rebase: (hash: string) => Promise<void>): Promise<void> {
  try {
    await activate(text, base);
  } catch (error) {
    if (!isOvertaken(error)) throw error;
    await rebase((await readPolicy()).hash);
    throw new Refusal(() => t("overtaken"));
  }
}

function TextEditor({ active, writable, reload }: { active: ActivePolicy; writable: boolean; reload(): Promise<void> }): VNode {
  const owner = `${tenant.value}/${staffGrant.value?.me.name}`;
  const [draft, setDraft] = useState(drafts.get(owner));
  const [result, setResult] = useState<{ id: string; args?: Record<string, number> }>();
  const action = useAction();
  const field = useRef<HTMLTextAreaElement>(null);
  const { text, base } = draft ?? { text: active.text, base: active.hash };
  function keep(next?: Draft): void {
    if (next) drafts.set(owner, next);
    else drafts.delete(owner);
    (drafts.size > 0 ? addEventListener : removeEventListener)("beforeunload", warn);
    setDraft(next);
    setResult(undefined);
  }
  async function check(): Promise<void> {
    setResult(undefined);
    const swap = await validate(text);
    setResult({ id: "valid", args: { waiting: swap.waiting, moved: swap.steps_gone } });
  }
  async function save(): Promise<void> {
    await replace({ text, base }, (hash) => {
      keep({ text: field.current?.value ?? text, base: hash });
      return reload();
    });
    await reload();
    keep();
    setResult({ id: "activated" });
  }
  function showLine(line: number): void {
    const [area, lines] = [field.current, text.split("\n")];
    if (!area) return;
    const start = lines.slice(0, line - 1).reduce((length, one) => length + one.length + 1, 0);
    area.focus();
    area.setSelectionRange(start, start + (lines[line - 1]?.length ?? 0));
    area.scrollTop = (area.scrollHeight * (line - 1)) / lines.length - area.clientHeight / 2;
  }
  return (
    <section class="card stack" aria-busy={action.busy}>
      <Field label={t("policy-text")}>
        <textarea
          id="policy-text" class="policy-text" rows={20} wrap="off" spellcheck={false} ref={field} readonly={!may("check_policy")} value={text}
          onInput={(event) => keep({ text: event.currentTarget.value, base })}
        />
      </Field>
      <Failure error={action.error} onLine={showLine} />
      <div class="row">
        {writable && <Button id="activate" kind="primary" disabled={action.busy || text === active.text} onClick={() => action.run(save)}>{t("activate")}</Button>}
        {may("check_policy") && <Button id="validate" disabled={action.busy} onClick={() => action.run(check)}>{t("validate")}</Button>}
        {draft && <Button id="discard" kind="quiet" onClick={() => action.run(async () => keep())}>{t("discard")}</Button>}
        <span role="status" id="policy-result">{result && t(result.id, result.args)}</span>
      </div>
      {draft && <><h2>{t("draft-diff")}</h2><Diff id="draft-diff" from={active.text} to={text} /></>}
    </section>
  );
}

async function read(): Promise<{ active: ActivePolicy; versions: Schemas["PolicyVersion"][] }> {
  const [active, { versions }] = await Promise.all([readPolicy(), ok(staff.GET("/v1/tenants/{tenant}/policy/versions", { params: { path: inTenant() } }))]);
  return { active, versions };
}

function Version({ hash, active, writable, reload, close }: { hash: string; active: ActivePolicy; writable: boolean; reload(): Promise<void>; close(): void }): VNode {
  const { data: text, error } = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/policy/versions/{hash}", { params: { path: inTenant({ hash }) }, parseAs: "text" })), [hash]);
  const action = useAction();
  const rollBack = (to: string): Promise<void> => replace({ text: to, base: active.hash }, reload).then(reload).then(close);
  return (
    <Dialog wide title={t("version-diff", { version: short(hash) })} onClose={close}>
      {text !== undefined && <Diff id="version-diff" from={active.text} to={text} />}
      <Failure error={action.error ?? error} />
      <div class="row actions">
        <Button autofocus onClick={close}>{t("close")}</Button>
        {writable && text !== undefined && <Button id="roll-back" kind="danger" disabled={action.busy} onClick={() => action.run(() => rollBack(text))}>{t("roll-back")}</Button>}
      </div>
    </Dialog>
  );
}

export function PolicyText({ writable }: PageProps): VNode {
  const { data, error, reload } = useLoad(read, []);
  const [shown, show] = useState<string>();
  if (!data) return <Pending title={t("tab-policy")} error={error} />;
  const columns: Column<Schemas["PolicyVersion"]>[] = [
    { label: t("version"), cell: ({ hash, name }) => <><code>{short(hash)}</code> <bdi>{visibleName(name)}</bdi></> },
    { label: t("activated-at"), cell: ({ at_ms: at }) => (at ? dateTime(at) : null) },
    { label: t("who"), cell: ({ by }) => <bdi>{visibleName(by)}</bdi> },
    actionColumn(({ hash, active }) => (active
      ? <span data-active={hash}><Badge tone="good">{t("active")}</Badge></span>
      : <Button small data-version={hash} onClick={() => show(hash)}>{t("compare")}</Button>)),
  ];
  return (
    <Page title={t("tab-policy")} lead={t("policy-lead")}>
      <Problem error={error} />
      <TextEditor active={data.active} writable={writable} reload={reload} />
      <Card title={t("versions")}><Table caption={t("versions")} columns={columns} rows={data.versions} /></Card>
      {shown && <Version hash={shown} active={data.active} writable={writable} reload={reload} close={() => show(undefined)} />}
    </Page>
  );
}
