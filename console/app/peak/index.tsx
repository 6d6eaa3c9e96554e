// Peak: the forecast of the next hour, with and without each peak plan, and the plans' switches.

import { Zap } from "lucide-preact";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { ok } from "../api/client";
import { inTenant, staff } from "../api/session";
import { useLoad } from "../lib/hooks";
import { Empty, Problem } from "../ui/feedback";
import { Card, Page } from "../ui/layout";
import { useCatalog } from "../ui/names";
import { HourChart } from "./charts";
import { bestOf, missesOf, type Scenario, targetOf, type Traffic } from "./forecast";
import { t } from "./messages";
import { PLANS_COMPARED, planStates, useOutlook } from "./outlook";
import { CURRENT_COLOR, NoForecast, PLAN_COLORS } from "./parts";
import { PlanCard } from "./plan";
import { Details, Learnt } from "./tables";
import { TrafficForm, TrafficLevels } from "./traffic";
import { Scenarios, Summary } from "./verdict";
import "./peak.css";

const POLL_MS = 500;

const readPlans = () => ok(staff.GET("/v1/tenants/{tenant}/peak-plans", { params: { path: inTenant() } }));

export default function Peak(): VNode {
  const catalog = useCatalog();
  const [traffic, assume] = useState<Traffic>({});
  const { data, error, reload } = useLoad(readPlans, [], POLL_MS);
  const plans = data?.plans ?? [];
  const { outlook, isStale, error: failure } = useOutlook(traffic, data?.plans);
  const forecast = outlook?.result.forecast;
  const scenarios = (outlook?.plans ?? []).flatMap((plan, at): Scenario[] => {
    const played = forecast?.peak_plans.find(({ name }) => name === plan.name);
    return played ? [{ ...played, plan, color: PLAN_COLORS[at] ?? CURRENT_COLOR }] : [];
  });
  // The first choice stays through later forecasts, so that the button never changes its plan under the pointer.
  const [picked, pick] = useState<string>();
  const first = useRef<string | undefined>(undefined);
  const named = (name?: string): Scenario | undefined => scenarios.find(({ plan }) => plan.name === name);
  const chosen = named(picked) ?? named(first.current) ?? scenarios.find(({ plan }) => plan.on) ?? bestOf(scenarios) ?? scenarios[0];
  first.current = chosen?.plan.name;
  const percentOf = (queue: string): number | undefined => catalog?.queues.find(({ name }) => name === queue)?.service_level?.target_percent;
  const target = targetOf(forecast?.current.queues ?? [], percentOf);
  const isDiverting = plans.some(({ on, rules }) => on && rules.some(({ action }) => action === "ai-first"));
  return (
    <Page title={t("title")} lead={t("lead")} actions={<TrafficLevels traffic={traffic} onApply={assume} />}>
      <Problem error={error ?? failure} />
      {!forecast && isStale && !failure && !error && <p class="card hint peak-waiting" role="status">{t("forecasting")}</p>}
      {outlook && !forecast && !isStale && <Card><NoForecast result={outlook.result} /></Card>}
      {forecast && (
        <div class="peak-forecast" aria-busy={isStale}>
          <Summary forecast={forecast} atMs={outlook.atMs} target={target} misses={missesOf(forecast.current.queues, percentOf)} catalog={catalog}
            chosen={chosen} isStale={isStale} reload={reload} />
          <HourChart forecast={forecast} atMs={outlook.atMs} scenarios={scenarios} chosen={chosen} target={target} />
          <Scenarios forecast={forecast} scenarios={scenarios} chosen={chosen} onChoose={pick} />
          <Learnt forecast={forecast} catalog={catalog} />
          {isDiverting && <p class="hint">{t("diverting")}</p>}
          {plans.length > PLANS_COMPARED && <p class="hint">{t("comparison-first", { count: PLANS_COMPARED })}</p>}
        </div>
      )}
      <TrafficForm catalog={catalog} traffic={traffic} onApply={assume} />
      {data && (
        <div class="stack">
          <h2>{t("plans")}</h2>
          {plans.length === 0 && <Card><Empty icon={Zap} title={t("no-plans")}>{t("no-plans-lead")}<a href="#/settings/plans">{t("to-settings")}</a></Empty></Card>}
          {plans.map((plan) => (
            <PlanCard key={plan.name} plan={plan} catalog={catalog} traffic={traffic} atMs={data.at_ms} situation={planStates(plans)} reload={reload} />
          ))}
        </div>
      )}
      {forecast && <Details forecast={forecast} catalog={catalog} />}
    </Page>
  );
}
