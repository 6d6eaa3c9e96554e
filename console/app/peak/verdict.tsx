// The forecast in plain words, with the button that acts on it, and the scenarios to choose from.

import { CircleCheck, TriangleAlert, Zap } from "lucide-preact";
import type { VNode } from "preact";
import { may } from "../api/session";
import { hourMinute } from "../lib/dates";
import { count } from "../lib/format";
import { useAction } from "../lib/hooks";
import { locale } from "../lib/language";
import { visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { Badge, Problem } from "../ui/feedback";
import { type Catalog, queueName } from "../ui/names";
import { gradeOf } from "../ui/service-level";
import { bestOf, changed, type Forecast, JUDGED, type Miss, overall, percent, type Scenario, switchOn, type Verdict } from "./forecast";
import { t } from "./messages";
import { CURRENT_COLOR, rangeText, scenarioName, VerdictBadge } from "./parts";

const HOUR_S = 3_600;
const GROWTH_MENTIONED_MIN = 3;
const MISSES_MENTIONED_MAX = 3;
const TONES = { "on-target": "good", "at-risk": "warn", "queue-below": "warn", "below": "warn", "far-below": "bad", "unstaffed": "bad", "quiet": "plain" } as const;

function stateOf({ agents, total: { service_level: level } }: Forecast["current"], misses: Miss[], target = 0): keyof typeof TONES {
  if (!level) return "quiet";
  if (agents === 0) return "unstaffed";
  const grade = gradeOf({ offered: 1, served_within: level.median, target_percent: target * 100 });
  if (grade === "good" && misses.length > 0) return "queue-below";
  return grade === "bad" ? "far-below" : grade === "warn" ? "below" : level.low < target ? "at-risk" : "on-target";
}

function outlookText({ current: { total, steps }, basis }: Forecast, atMs: number, target: number): string {
  const values = { contacts: count(total.contacts.median), level: percent(total.service_level?.median), target: percent(target), lost: percent(total.abandonment?.median) };
  const [longest] = steps.toSorted((a, b) => b.waiting.median - a.waiting.median);
  const waiting = basis.queues.reduce((sum, one) => sum + one.waiting, 0);
  const queue = longest && longest.waiting.median >= waiting + GROWTH_MENTIONED_MIN ? t("outlook-queue", { count: count(longest.waiting.median), time: hourMinute(atMs + longest.until_s * 1000) }) : "";
  return `${t("outlook", values)} ${queue}`;
}

/** Every clear change with its two figures; the gains first. */
function effectText(scenario: Scenario, { total }: Forecast["current"]): string {
  const changes = (verdict: Verdict): string => new Intl.ListFormat(locale(), { style: locale().startsWith("zh") ? "narrow" : "long" }).format(
    changed(scenario, verdict).map(({ name, text }) => t(`${verdict}-${name}`, { from: text(total[name]?.median), to: text(scenario.proposed.total[name]?.median) })));
  return t(`switch-${overall(scenario)}`, { scenario: scenarioName(scenario.plan), gains: changes("better"), costs: changes("worse") });
}

interface VerdictProps {
  forecast: Forecast;
  atMs: number;
  target?: number;
  misses: Miss[];
  catalog?: Catalog;
  chosen?: Scenario;
  isStale: boolean;
  reload(): Promise<void>;
}

export function Summary({ forecast, atMs, target, misses, catalog, chosen, isStale, reload }: VerdictProps): VNode | null {
  const [{ current }, switching] = [forecast, useAction()];
  const state = stateOf(current, misses, target);
  if (target === undefined && state !== "quiet") return null;
  const Icon = state === "on-target" || state === "quiet" ? CircleCheck : TriangleAlert;
  const plan = chosen?.plan;
  return (
    <section id="verdict" class={`card peak-verdict ${isStale ? "plain" : TONES[state]}`} data-verdict={state}>
      <Icon size={26} aria-hidden />
      <div class="grow">
        <h2>{t(`verdict-${state}`)}{isStale && <> <Badge tone="plain">{t("outdated")}</Badge></>}</h2>
        {state !== "quiet" && <p>{outlookText(forecast, atMs, target ?? 0)}</p>}
        {current.queues.length > 1 && misses.slice(0, MISSES_MENTIONED_MAX).map((miss) => (
          <p key={miss.name} data-miss={miss.name}>
            {t("outlook-miss", { queue: queueName(catalog, miss.name), level: percent(miss.level), target: percent(miss.target), count: count(miss.waiting) })}
          </p>
        ))}
        {chosen && state !== "quiet" && <p class="peak-effect">{effectText(chosen, current)}</p>}
        <Problem error={switching.error} />
      </div>
      {plan?.on && <Badge tone="good">{t("on-until", { name: visibleName(plan.name), time: hourMinute(plan.until_ms ?? atMs) })}</Badge>}
      {chosen && plan && !plan.on && may("write_roster") && (
        <Button id="switch-on" kind={overall(chosen) === "better" ? "primary" : "plain"} icon={Zap} disabled={isStale || switching.busy}
          onClick={() => switching.run(() => switchOn(plan.name, HOUR_S).then(reload))}>
          {t("switch-on-hour", { name: visibleName(plan.name) })}
        </Button>
      )}
    </section>
  );
}

function Figures({ total, attribute }: { total: Forecast["current"]["total"]; attribute: string }): VNode {
  return (
    <span class="peak-figures">
      {JUDGED.map(({ name, text }) => (
        <span {...{ [attribute]: name }}>
          <small class="hint">{t(`metric-${name}`)}</small>
          <b>{text(total[name]?.median)}</b>
          <small class="hint">{total[name] && rangeText(total[name], text)}</small>
        </span>
      ))}
    </span>
  );
}

export function Scenarios({ forecast, scenarios, chosen, onChoose }: { forecast: Forecast; scenarios: Scenario[]; chosen?: Scenario; onChoose(plan: string): void }): VNode {
  const best = bestOf(scenarios);
  const title = (name: string, badge?: VNode): VNode => <span class="row"><i class="chart-swatch" /><bdi class="grow">{name}</bdi>{badge}</span>;
  return (
    <div id="comparison" class="peak-scenarios" role="group" aria-label={t("comparison")}>
      <div class="card" style={{ "--scenario": `var(${CURRENT_COLOR})` }}>{title(t("effect-now"))}<Figures total={forecast.current.total} attribute="data-forecast" /></div>
      {scenarios.map((one) => (
        <button key={one.plan.name} type="button" class="card" style={{ "--scenario": `var(${one.color})` }} data-scenario={one.plan.name} aria-pressed={one === chosen}
          onClick={() => onChoose(one.plan.name)}>
          {title(scenarioName(one.plan), one === best ? <Badge tone="good">{t("best")}</Badge> : <VerdictBadge verdict={overall(one)} />)}
          <Figures total={one.proposed.total} attribute="data-proposed" />
        </button>
      ))}
    </div>
  );
}
