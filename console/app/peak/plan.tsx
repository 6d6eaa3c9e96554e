// One peak plan: its rules, a preview of its effect, and its switch.

import { Power, Zap } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ok } from "../api/client";
import { inTenant, may, staff } from "../api/session";
import { clock, dateTime } from "../lib/dates";
import { duration, durationWords } from "../lib/format";
import { useAction, useFields } from "../lib/hooks";
import { visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { Badge, Problem } from "../ui/feedback";
import { type Column, Field, Table } from "../ui/layout";
import { type Catalog, queueName } from "../ui/names";
import { type Forecast, type Metric, METRICS, percent, type Plan, type Result, switched, switchOn, type Traffic, verdictOf, whatIf } from "./forecast";
import { t } from "./messages";
import { NoForecast, Ranged, VerdictBadge } from "./parts";

const WEEK_S = 7 * 86_400;
const DAY_MS = 86_400_000;

const points: Metric["text"] = (share) => t("effect-points", { n: Math.round((share ?? 0) * 100) });

const signed = (text: Metric["text"]): Metric["text"] => (value) => {
  const size = text(Math.abs(value ?? 0));
  return (size === text(0) ? "" : (value ?? 0) < 0 ? "−" : "+") + size;
};

function Effect({ forecast: { current, proposed, change }, isOn }: { forecast: Forecast; isOn: boolean }): VNode {
  const columns: Column<Metric>[] = [
    { label: t("metric"), cell: ({ name }) => t(`metric-${name}`) },
    { label: t("effect-now"), number: true, cell: ({ name, text }) => <Ranged range={current.total[name]} text={text} /> },
    { label: t(isOn ? "effect-off" : "effect-on"), number: true, cell: ({ name, text }) => <Ranged range={proposed?.total[name]} text={text} /> },
    { label: t("effect-change"), number: true, cell: ({ name, text }) => <Ranged range={change?.total[name]} text={signed(text === percent ? points : text)} /> },
    { label: t("effect-verdict"), number: true, cell: (metric) => <VerdictBadge verdict={verdictOf(metric, change?.total[metric.name])} /> },
  ];
  return <Table caption={t("effect")} columns={columns} rows={METRICS} attributes={({ name }) => ({ "data-effect": name })} />;
}

function Rule({ rule, catalog }: { rule: Plan["rules"][number]; catalog?: Catalog }): VNode {
  const values = { queue: queueName(catalog, rule.queue), wait: durationWords(rule.wait_over_ms), to: queueName(catalog, rule.to) };
  return (
    <li>
      <span>{t(`rule-${rule.action}`, values)}</span>
      <Badge tone={!rule.staffed || rule.expected_wait_ms > rule.wait_over_ms ? "warn" : "plain"}>
        {rule.staffed ? t("expected-wait", { wait: duration(rule.expected_wait_ms) }) : t("expected-wait-unstaffed")}
      </Badge>
    </li>
  );
}

interface PlanProps {
  plan: Plan;
  catalog?: Catalog;
  atMs: number;
  traffic: Traffic;
  /** Changes whenever any plan is switched. */
  situation: string;
  reload(): Promise<void>;
}

export function PlanCard({ plan, catalog, atMs, traffic, situation, reload }: PlanProps): VNode {
  const [{ amount, unit }, bind] = useFields({ amount: "60", unit: "60" });
  const [preview, setPreview] = useState<{ result: Result; assumed: string } | null>(null);
  const [previewing, switching] = [useAction(), useAction()];
  const lasts_s = Number(amount) * Number(unit);
  const isValid = Number.isInteger(lasts_s) && lasts_s >= 1 && lasts_s <= WEEK_S;
  const body = { traffic, proposal: switched(plan, lasts_s) };
  // A prediction for other assumptions, or from before a switch, would mislead.
  const assumed = JSON.stringify([body, situation]);
  useEffect(() => setPreview(null), [situation]);
  const result = preview?.assumed === assumed ? preview.result : undefined;
  const params = { path: inTenant({ plan: plan.name }) };
  const renew = () => switching.run(() => switchOn(plan.name, lasts_s).then(reload));
  const switchOff = () => switching.run(() => ok(staff.POST("/v1/tenants/{tenant}/peak-plans/{plan}/off", { params, body: {} })).then(reload));
  const until = plan.until_ms ?? atMs;
  return (
    <section class="card stack peak-plan" data-plan={plan.name} data-on={String(plan.on)}>
      <header class="row">
        <h3><bdi>{visibleName(plan.name)}</bdi></h3>
        <span role="status"><Badge tone={plan.on ? "good" : "plain"}>{t(plan.on ? "plan-on" : "plan-off")}</Badge></span>
        {plan.on && <span class="hint" data-countdown>{t("plan-expires", { left: duration(until - atMs), at: (until - atMs < DAY_MS ? clock : dateTime)(until) })}</span>}
      </header>
      <ul>{plan.rules.map((rule) => <Rule rule={rule} catalog={catalog} />)}</ul>
      <div class="peak-form">
        <Field label={t("duration")}><input type="number" min={1} max={WEEK_S / Number(unit)} aria-invalid={!isValid} {...bind("amount")} /></Field>
        <select aria-label={t("unit")} {...bind("unit")}>{[1, 60, 3600].map((one) => <option value={one}>{t(`unit-${one}`)}</option>)}</select>
        <Button data-preview disabled={previewing.busy || !isValid} onClick={() => previewing.run(async () => setPreview({ result: await whatIf(body), assumed }))}>
          {t(previewing.busy ? "forecasting" : plan.on ? "preview-off" : "preview")}
        </Button>
        {may("write_roster") && (
          <>
            <Button icon={Zap} data-switch="on" disabled={switching.busy || !isValid} onClick={renew}>{t(plan.on ? "plan-renew" : "plan-switch-on")}</Button>
            {plan.on && <Button kind="danger" icon={Power} data-switch="off" disabled={switching.busy} onClick={switchOff}>{t("plan-switch-off")}</Button>}
          </>
        )}
      </div>
      {!isValid && <p class="field-error" role="alert">{t("duration-limits")}</p>}
      <Problem error={switching.error ?? previewing.error} />
      {result && (result.forecast ? <Effect forecast={result.forecast} isOn={plan.on} /> : <NoForecast result={result} />)}
    </section>
  );
}
