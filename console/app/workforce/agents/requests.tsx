// The approver's list of requests, and the dialog that shows one's effect before the decision.

import { CalendarCheck } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useAction, useFields, useLoad } from "../../lib/hooks";
import { language } from "../../lib/language";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Empty, toast } from "../../ui/feedback";
import { Card, type Column, Field, Page, Pager, Table, Tabs } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { api, path } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { dayTime } from "../time";
import { type Effect, EffectView } from "./effect";
import { t } from "./messages";
import { type Entry, NOTE_CHARS_MAX, Notes, REFRESH_MS, type RequestList, StatusBadge, subjectText } from "./parts";

function Review({ entry: { request, actions }, onChange, onClose }: { entry: Entry; onChange(): Promise<void>; onClose(): void }): VNode {
  const isOpen = actions.includes("reject");
  const effect = useLoad(() => (isOpen ? api.get<Effect>(path`requests/${request.id}/effect`) : undefined), [request.id, language.value]);
  const [{ note }, bind] = useFields({ note: "" });
  const { busy, error, run } = useAction();
  const isSimulating = isOpen && !effect.data && !effect.error;
  const breaksRules = !!effect.data?.breaches.length;
  async function decide(action: string): Promise<void> {
    const decided = await api.post<Entry>(path`requests/${request.id}/decision`, { action, note, accept_breaches: breaksRules }).finally(onChange);
    toast(t(`status-${decided.request.status}`), "good");
    onClose();
  }
  return (
    <Dialog id="request-review" wide={isOpen} title={visibleName(request.person.name)} onClose={onClose}>
      <div><p>{subjectText(request)} <StatusBadge status={request.status} /></p><Notes request={request} /></div>
      {isOpen ? <div><h3>{t("effect")}</h3><p class="hint">{t("effect-lead")}</p></div> : <p>{t("revoke-hint")}</p>}
      {isSimulating && <p class="hint loading" role="status">{t("simulating")}</p>}
      <Failure error={effect.error} />
      {effect.data && <EffectView effect={effect.data} zone={request.zone} />}
      <Field label={t("reply")}><input maxlength={NOTE_CHARS_MAX} autocomplete="off" {...bind("note")} /></Field>
      <Failure error={error} />
      <div class="row actions">
        {[...actions].reverse().map((action) => (
          <Button key={action} data-action={action} kind={action === "approve" ? "primary" : "plain"} disabled={busy || (action === "approve" && isSimulating)}
            onClick={() => run(() => decide(action))}>{action === "approve" && breaksRules ? t("approve-anyway") : t(`action-${action}`)}</Button>
        ))}
      </div>
    </Dialog>
  );
}

function List({ state }: { state: string }): VNode {
  const [pages, setPages] = useState<string[]>([]);
  const cursor = pages.at(-1);
  const { data, error, reload } = useLoad(() => api.get<RequestList>("requests", { state, cursor }), [cursor], REFRESH_MS);
  const [reviewed, setReviewed] = useState<Entry>();
  const next = data?.next_cursor;
  const columns: Column<Entry>[] = [
    { label: t("asked-by"), cell: ({ request }) => visibleName(request.person.name) },
    { label: t("asked-for"), cell: ({ request }) => <><p>{subjectText(request)}</p><Notes request={request} /></> },
    { label: t("asked-at"), cell: ({ request }) => <><p>{dayTime(request.created_ms, request.zone)}</p><p class="hint">{request.zone}</p></> },
    { label: t("status"), cell: ({ request }) => <StatusBadge status={request.status} /> },
    {
      label: t("decision"),
      number: true,
      cell: (entry) => entry.actions.length > 0 && (
        <Button small data-review kind={entry.actions.includes("approve") ? "primary" : "plain"} onClick={() => setReviewed(entry)}>
          {t(state === "open" ? "review" : "action-revoke")}
        </Button>
      ),
    },
  ];
  return (
    <Card>
      <Failure error={error} />
      {data?.requests.length === 0 && <Empty icon={CalendarCheck} title={t(`none-${state}`)}><p>{t("requests-none-hint")}</p></Empty>}
      {(data ? data.requests.length > 0 : !error) && (
        <Table id="requests" caption={t(`tab-${state}`)} columns={columns} rows={data?.requests}
          attributes={({ request }) => ({ key: request.id, "data-request": request.id, "data-status": request.status })} />
      )}
      <Pager previous={pages.length > 0 && (() => setPages(pages.slice(0, -1)))} next={!!next && (() => setPages([...pages, next]))} />
      {reviewed && <Review entry={reviewed} onChange={reload} onClose={() => setReviewed(undefined)} />}
    </Card>
  );
}

export function Requests({ parts }: { parts: string[] }): VNode {
  const state = parts[0] === "closed" ? "closed" : "open";
  const tabs = ["open", "closed"].map((name) => ({ name, label: t(`tab-${name}`), href: href("requests", [name]) }));
  return (
    <Page title={t("requests")} lead={t("requests-lead")}>
      <Tabs label={t("requests")} tabs={tabs} current={state} />
      <List key={state} state={state} />
    </Page>
  );
}
