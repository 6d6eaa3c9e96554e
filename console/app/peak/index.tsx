// Peak: the forecast of the next hour, with and without each peak plan, and the plans' switches.

import { Zap } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok } from "../api/client";
import { inTenant, staff } from "../api/session";
import { useFields, useLoad } from "../lib/hooks";
import { visibleName } from "../lib/text";
import { Empty, Problem } from "../ui/feedback";
import { Card, Page } from "../ui/layout";
import { useCatalog } from "../ui/names";
import { CurveChart, HourChart } from "./charts";
import type { Traffic } from "./forecast";
import { t } from "./messages";
import { PLANS_COMPARED, planStates, useOutlook } from "./outlook";
import { NoForecast } from "./parts";
import { PlanCard } from "./plan";
import { Comparison, Details, Headlines } from "./tables";
import { TrafficForm } from "./traffic";
import "./peak.css";

const POLL_MS = 500;

const readPlans = () => ok(staff.GET("/v1/tenants/{tenant}/peak-plans", { params: { path: inTenant() } }));

export default function Peak(): VNode {
  const catalog = useCatalog();
  const [{ traffic, turn }, assume] = useState({ traffic: {} as Traffic, turn: 0 });
  const { data, error, reload } = useLoad(readPlans, [], POLL_MS);
  const plans = data?.plans ?? [];
  const outlook = useOutlook(traffic, data?.plans, turn);
  const { result } = outlook;
  const forecast = result?.forecast;
  const [fields, bind] = useFields({ charted: "" });
  const compared = plans.slice(0, PLANS_COMPARED);
  const charted = compared.find(({ name }) => name === fields.charted) ?? compared[0];
  const choice = compared.length > 1 && (
    <select aria-label={t("plan")} {...bind("charted")} value={charted?.name}>{compared.map(({ name }) => <option value={name}>{visibleName(name)}</option>)}</select>
  );
  return (
    <Page title={t("title")} lead={t("lead")}>
      <TrafficForm catalog={catalog} onApply={(traffic) => assume({ traffic, turn: turn + 1 })} />
      <Problem error={error ?? outlook.error} />
      {!result && !outlook.error && !error && <p class="card hint peak-waiting" role="status">{t("forecasting")}</p>}
      {result && !forecast && <Card><NoForecast result={result} /></Card>}
      {forecast && (
        <div class="stack peak-forecast">
          <Headlines forecast={forecast} catalog={catalog} />
          <div class="columns">
            <HourChart outlook={outlook} forecast={forecast} plan={charted} actions={choice} />
            <CurveChart key={outlook.atMs} traffic={traffic} plan={charted} isQuick={outlook.isQuick} />
          </div>
          {plans.length > 0 && <Comparison outlook={outlook} forecast={forecast} planCount={plans.length} />}
        </div>
      )}
      {data && (
        <div class="stack">
          <h2>{t("plans")}</h2>
          {plans.length === 0 && <Card><Empty icon={Zap} title={t("no-plans")}>{t("no-plans-lead")}<a href="#/settings/plans">{t("to-settings")}</a></Empty></Card>}
          {plans.map((plan) => (
            <PlanCard key={plan.name} plan={plan} catalog={catalog} traffic={traffic} atMs={data.at_ms} situation={JSON.stringify(planStates(plans))} reload={reload} />
          ))}
        </div>
      )}
      {forecast && <Details forecast={forecast} catalog={catalog} />}
    </Page>
  );
}
