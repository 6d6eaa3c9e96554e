// Webhooks, with the state of their deliveries and the events that could not be delivered.

import { Pause, Play, RefreshCw, Rewind, Send, Webhook } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { inTenant, staff } from "../../api/session";
import { dateTime } from "../../lib/dates";
import { count } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { visible, visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Badge, Notice, Problem, toast } from "../../ui/feedback";
import { Card, type Column, Page, Pager, Table } from "../../ui/layout";
import { Confirm } from "../../ui/overlay";
import { type PageProps, TextField } from "../form";
import { actionColumn, AddButton, EditButton, FormPage, ListCard, Pending, placeOf, type RowActions, useRowActions } from "../team/list";
import { Secret } from "../team/secret";
import { t } from "./messages";
import { Rotate } from "./rotate";
import { typeText, WebhookForm } from "./webhook-form";
import "./system.css";

type Hook = Schemas["Webhook"];

const REFRESH_MS = 5000;
const LETTERS_PAGE = 20;

const pathOf = ({ id }: Hook) => ({ params: { path: inTenant({ id }) } });

function DeadLetters({ hook, writable, actions, reload }: { hook: Hook; writable: boolean; actions: RowActions; reload(): Promise<void> }): VNode {
  const [cursors, setCursors] = useState<string[]>([]);
  const letters = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/webhooks/{id}/dead-letters", {
    params: { path: inTenant({ id: hook.id }), query: { cursor: cursors.at(-1), limit: LETTERS_PAGE } },
  })), [cursors, hook.dead_letters]);
  async function resend(event: string): Promise<void> {
    await ok(staff.POST("/v1/tenants/{tenant}/webhooks/{id}/dead-letters/{event}/resend", { params: { path: inTenant({ id: hook.id, event }) } }));
    toast(t("resent"));
    await Promise.all([letters.reload(), reload()]);
  }
  const columns: Column<Schemas["DeadLetter"]>[] = [
    { label: t("event"), cell: ({ event, id }) => <><code>{event.type.replace(/^tidegate\.|\.v1$/g, "")}</code><div class="hint">{id}</div></> },
    { label: t("last-attempt"), cell: (row) => <>{dateTime(row.last_ms)}<div class="hint">{t("attempts", { count: row.attempts })}</div></> },
    { label: t("last-error"), cell: (row) => <span lang="en">{visible(row.failure)}</span> },
  ];
  const resending = actionColumn(({ id }: Schemas["DeadLetter"]) => <Button small data-resend={id} disabled={actions.busy} onClick={() => actions.run(() => resend(id))}>{t("resend")}</Button>);
  const next = letters.data?.next_cursor;
  return (
    <>
      <h3>{t("dead-letters")}</h3>
      <Problem error={letters.error} />
      <Table caption={t("dead-letters")} columns={writable ? [...columns, resending] : columns} rows={letters.data?.dead_letters} />
      <Pager previous={cursors.length > 0 && (() => setCursors(cursors.slice(0, -1)))} next={!!next && (() => setCursors([...cursors, next]))} />
    </>
  );
}

function Replay({ hook, reload, close }: { hook: Hook; reload(): Promise<void>; close(): void }): VNode {
  const [after, setAfter] = useState<string | undefined>(hook.read);
  const rewind = (): Promise<void> => ok(staff.POST("/v1/tenants/{tenant}/webhooks/{id}/rewind", { ...pathOf(hook), body: { after: after?.trim() ?? "" } })).then(reload);
  return (
    <Confirm title={t("rewind")} action={t("rewind")} onClose={close} onConfirm={rewind}>
      <TextField label={t("rewind-after")} hint={t("rewind-hint")} name="after" value={after} set={setAfter} />
    </Confirm>
  );
}

function stateOf({ paused, receiver_rests: rests }: Hook): VNode {
  return paused ? <Badge tone="warn">{t("paused")}</Badge> : rests ? <Badge tone="bad">{t("failing")}</Badge> : <Badge tone="good">{t("enabled")}</Badge>;
}

function HookCard({ hook, writable, edit, saved, reload }: { hook: Hook; writable: boolean; edit(): void; saved(secret?: string): Promise<void>; reload(): Promise<void> }): VNode {
  const actions = useRowActions();
  const [tested, setTested] = useState<Schemas["TestWebhookResponse"]>();
  const [dialog, setDialog] = useState<"rotate" | "rewind">();
  const { id, url, paused, pause } = hook;
  const close = (): void => setDialog(undefined);
  async function test(): Promise<void> {
    setTested(undefined);
    setTested(await ok(staff.POST("/v1/tenants/{tenant}/webhooks/{id}/test", pathOf(hook))));
  }
  const toggle = (): Promise<void> => ok(staff.PATCH("/v1/tenants/{tenant}/webhooks/{id}", { ...pathOf(hook), body: { paused: !paused } })).then(reload);
  const remove = (): Promise<void> => ok(staff.DELETE("/v1/tenants/{tenant}/webhooks/{id}", pathOf(hook))).then(() => saved());
  const rotate = (seconds: number): Promise<void> =>
    ok(staff.POST("/v1/tenants/{tenant}/webhooks/{id}/rotate", { ...pathOf(hook), body: { keep_old_s: seconds } })).then(({ secret }) => saved(secret));
  const buttons = <>{stateOf(hook)}{writable && <div class="entry-actions"><EditButton id={id} name={url} open={edit} />{actions.removeButton(id, url, remove, t("remove-webhook-text"))}</div>}</>;
  return (
    <Card title={visibleName(url)} lead={hook.types.map(typeText).join(t("comma"))} actions={buttons}>
      <dl class="system-facts">
        {(["delivered", "pending", "failures", "dead_letters"] as const).map((key) => <div><dt>{t(`count-${key}`)}</dt><dd>{count(hook[key])}</dd></div>)}
      </dl>
      {pause && t.has(`pause-${pause}`) && <Notice>{t(`pause-${pause}`)}</Notice>}
      {hook.last_gap && <Notice>{t("gap", hook.last_gap)}</Notice>}
      {hook.last_failure && <p class="hint">{t("last-error")}: <span lang="en">{visible(hook.last_failure)}</span></p>}
      {tested && <Notice tone={tested.delivered ? "good" : "bad"}>{t(tested.delivered ? "test-delivered" : "test-failed")}<small lang="en">{visible(tested.failure)}</small></Notice>}
      {actions.view}
      {writable && (
        <div class="row">
          <Button small icon={Send} data-test={id} disabled={actions.busy} onClick={() => actions.run(test)}>{t("send-test")}</Button>
          <Button small icon={paused ? Play : Pause} data-pause={id} disabled={actions.busy} onClick={() => actions.run(toggle)}>{t(paused ? "resume" : "pause")}</Button>
          <Button small icon={RefreshCw} data-rotate={id} onClick={() => setDialog("rotate")}>{t("rotate")}</Button>
          <Button small icon={Rewind} data-rewind={id} onClick={() => setDialog("rewind")}>{t("rewind")}</Button>
        </div>
      )}
      {hook.dead_letters > 0 && <DeadLetters hook={hook} writable={writable} actions={actions} reload={reload} />}
      {dialog === "rotate" && <Rotate title={t("rotate")} rotate={rotate} close={close} />}
      {dialog === "rewind" && <Replay hook={hook} reload={reload} close={close} />}
    </Card>
  );
}

export function Webhooks({ writable, parts }: PageProps): VNode {
  const [place, title] = [placeOf(["webhooks"], parts), t("tab-webhooks")];
  const read = async (): Promise<Hook[]> => (await ok(staff.GET("/v1/tenants/{tenant}/webhooks", { params: { path: inTenant() } }))).webhooks;
  const { data, error, reload } = useLoad(read, [], REFRESH_MS);
  const [secret, setSecret] = useState<string>();
  function saved(made?: string): Promise<void> {
    setSecret(made);
    return reload();
  }
  if (!data) return <Pending title={title} error={error} />;
  if (writable && place.open !== undefined) {
    const hook = data.find(({ id }) => id === place.open);
    return place.open && !hook ? <FormPage title={title} back={title} place={place} /> : <WebhookForm key={place.open} hook={hook} place={place} saved={saved} />;
  }
  return (
    <Page title={title} lead={t("webhooks-lead")} actions={writable && <AddButton label={t("add-webhook")} place={place} />}>
      {secret && <Secret id="webhook-secret" label={t("signing-secret")} text={secret} hint={t("shown-once")} dismiss={() => setSecret(undefined)} />}
      <Problem error={error} />
      {data.length === 0 && <ListCard count={0} icon={Webhook} none={t("no-webhooks")} hint={t("no-webhooks-hint")}>{null}</ListCard>}
      {data.map((hook) => <HookCard key={hook.id} hook={hook} writable={writable} edit={() => place.edit(hook.id)} saved={saved} reload={reload} />)}
    </Page>
  );
}
