// Approvals: writes above a limit, writes whose result is in doubt, and who decided on earlier ones.

import { BadgeCheck } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import en from "../../l10n/en/approvals.ftl";
import zh from "../../l10n/zh/approvals.ftl";
import { ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { dateTime } from "../lib/dates";
import { useLoad } from "../lib/hooks";
import { language, locale, messages } from "../lib/language";
import { hrefOf, route } from "../lib/route";
import { visible, visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { Badge, Empty, Loading, Problem, type Tone } from "../ui/feedback";
import { Card, Page, Pager, Tabs } from "../ui/layout";
import { Confirm } from "../ui/overlay";
import { listCalls } from "./waiting";
import "./approvals.css";

const t = messages({ en, zh });

type Call = Schemas["ToolCall"];
type Action = Schemas["ToolCallAction"];

const PAGE = 20;
const REFRESH_MS = 5_000;
const ACTIONS: Partial<Record<Call["state"], Action[]>> = { awaiting_approval: ["approve", "reject"], in_doubt: ["settle-done", "settle-failed"] };
const TONES: Partial<Record<Call["state"], Tone>> = { awaiting_approval: "warn", in_doubt: "bad", failed: "bad", done: "good" };

function titleOf({ title, amount }: Call): string {
  const name = visibleName(title[language.value]);
  if (!amount) return name;
  const digits = { minimumFractionDigits: amount.decimals, maximumFractionDigits: amount.decimals };
  return `${name} · ${(amount.minor / 10 ** amount.decimals).toLocaleString(locale(), digits)} ${amount.currency}`;
}

function Details({ call }: { call: Call }): VNode {
  const { proposal } = call;
  const quoted = Object.entries(proposal?.fields ?? {}).filter(([name, value]) => proposal?.arguments[name] !== value);
  const rows: [string, string | null | undefined][] = [
    [t("customer"), proposal ? `${proposal.customer} (${proposal.channel})` : t(call.erased ? "erased" : "unreadable")],
    ...Object.entries(proposal?.arguments ?? {}),
    ...quoted.map(([name, value]): [string, string] => [t("quoted", { name }), value]),
    [t("agent"), proposal?.agent],
    [t("proposed"), dateTime(call.proposed_ms)],
    [t("expires"), call.expires_ms ? dateTime(call.expires_ms) : null],
    [t("key"), call.call],
  ];
  const later = call.later_messages ?? [];
  return (
    <>
      <dl class="approval-details">{rows.map(([label, value]) => value && <div><dt class="hint">{label}</dt><dd><bdi>{visible(value)}</bdi></dd></div>)}</dl>
      {later.length > 0 && (
        <div class="approval-later">
          <Badge tone="warn">{t("wrote-later")}</Badge>
          {later.map((text, at) => <blockquote key={at}><bdi>{visible(text)}</bdi></blockquote>)}
        </div>
      )}
    </>
  );
}

function CallCard({ call, choose }: { call: Call; choose(action: Action): void }): VNode {
  const lead = call.state === "in_doubt" ? t("check-back-end") : call.reason && t(`reason-${call.reason}`);
  return (
    <Card title={titleOf(call)} lead={lead} actions={<Badge tone={TONES[call.state]}>{t(`state-${call.state}`)}</Badge>}>
      <Details call={call} />
      {call.decisions.map(({ action, by, at_ms }) => <p key={action}>{t(`decided-${action}`, { name: visibleName(by), time: dateTime(at_ms) })}</p>)}
      <div class="row">
        <span class="grow"><a href={hrefOf(["conversations", call.contact])}>{t("read-conversation")}</a></span>
        {ACTIONS[call.state]?.map((action) => (
          <Button
            key={action} kind={action === "approve" ? "primary" : "plain"} data-action={action}
            disabled={action === "approve" && !call.proposal} onClick={() => choose(action)}
          >
            {t(`action-${action}`)}
          </Button>
        ))}
      </div>
    </Card>
  );
}

function Calls({ view }: { view: "all" | "waiting" }): VNode {
  const [offset, setOffset] = useState(0);
  // The dialog keeps its own copy, so a refresh cannot change what is decided.
  const [chosen, setChosen] = useState<{ call: Call; action: Action }>();
  const { data, error, reload } = useLoad(() => listCalls(view, offset, PAGE), [offset], REFRESH_MS);
  const count = (view === "all" ? data?.total : data?.waiting) ?? 0;
  async function decide(call: string, action: Action): Promise<void> {
    // The four routes have one shape.
    const path = `/v1/tenants/{tenant}/tool-calls/{call}/${action}` as "/v1/tenants/{tenant}/tool-calls/{call}/approve";
    await ok(staff.POST(path, { params: { path: inTenant({ call }) } })).finally(reload);
  }
  return (
    <>
      <Problem error={error} />
      {!data && !error && <Loading />}
      {data && count === 0 && <Card><Empty icon={BadgeCheck} title={t(`none-${view}`)} /></Card>}
      {data?.calls.map((call) => <div key={call.call} data-call={call.call}><CallCard call={call} choose={(action) => setChosen({ call, action })} /></div>)}
      <Pager previous={offset > 0 && (() => setOffset(offset - PAGE))} next={offset + PAGE < count && (() => setOffset(offset + PAGE))} />
      {chosen && (
        <Confirm title={titleOf(chosen.call)} action={t(`action-${chosen.action}`)} onConfirm={() => decide(chosen.call.call, chosen.action)} onClose={() => setChosen(undefined)}>
          <Details call={chosen.call} />
          <p>{t(`effect-${chosen.action}`)}</p>
        </Confirm>
      )}
    </>
  );
}

export default function Approvals(): VNode {
  const view = route.value.parts[0] === "all" ? "all" : "waiting";
  const tabs = ["waiting", "all"].map((name) => ({ name, label: t(`tab-${name}`), href: hrefOf(["approvals", name]) }));
  return (
    <Page id="approvals" title={t("title")} lead={t("lead")}>
      <Tabs label={t("title")} tabs={tabs} current={view} />
      <Calls key={view} view={view} />
    </Page>
  );
}
