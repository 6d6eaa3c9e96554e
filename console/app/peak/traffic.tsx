// The traffic that a forecast assumes.

import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { submitted, useFields } from "../lib/hooks";
import { Button } from "../ui/button";
import { Field } from "../ui/layout";
import { type Catalog, queueName } from "../ui/names";
import { Segments } from "../ui/segments";
import { PERCENT_MAX, type Traffic } from "./forecast";
import { t } from "./messages";

/** In percent of the recent traffic. */
const LEVELS = [100, 125, 150, 200];

interface TrafficProps {
  catalog?: Catalog;
  traffic: Traffic;
  onApply(traffic: Traffic): void;
}

export function TrafficLevels({ traffic, onApply }: TrafficProps): VNode {
  const options = LEVELS.map((value) => ({ value, label: value === 100 ? t("traffic-recent") : `+${value - 100}%`, attributes: { "data-traffic": value } }));
  return (
    <div class="row">
      <span class="hint">{t("traffic")}</span>
      <Segments label={t("traffic")} options={options} value={traffic.percent ?? 100} onChoose={(percent) => onApply({ ...traffic, percent })} />
    </div>
  );
}

export function TrafficForm({ catalog, traffic, onApply }: TrafficProps): VNode {
  const [fields, bind, set] = useFields<Record<string, string>>({ percent: "100", from_minute: "0", accepts_percent: "50", ai_resolves_percent: "50" });
  const queues = catalog?.queues ?? [];
  useEffect(() => {
    set({ percent: String(traffic.percent ?? 100) });
  }, [traffic]);
  function apply(): void {
    const rates = queues.flatMap(({ name }) => (fields[`rate ${name}`] ? [[name, Number(fields[`rate ${name}`])]] : []));
    onApply({
      percent: Number(fields.percent),
      from_minute: Number(fields.from_minute),
      accepts_percent: Number(fields.accepts_percent),
      ai_resolves_percent: Number(fields.ai_resolves_percent),
      per_hour: Object.fromEntries(rates),
    });
  }
  const number = (name: string, label: string, max: number): VNode => <Field label={label}><input type="number" required min={0} max={max} {...bind(name)} /></Field>;
  return (
    <form id="traffic" class="card peak-traffic" aria-label={t("traffic")} onSubmit={submitted(apply)}>
      <details>
        <summary>{t("traffic-more")}</summary>
        <div class="fields">
          {number("percent", t("traffic-percent"), PERCENT_MAX)}
          {number("from_minute", t("traffic-from"), 59)}
          {queues.map(({ name }) => (
            <Field key={name} label={t("traffic-rate", { queue: queueName(catalog, name) })}>
              <input type="number" min={0} placeholder={t("traffic-rate-default")} {...bind(`rate ${name}`)} />
            </Field>
          ))}
          {number("accepts_percent", t("traffic-accepts"), 100)}
          {number("ai_resolves_percent", t("traffic-ai"), 100)}
        </div>
        <Button kind="primary" type="submit">{t("forecast")}</Button>
      </details>
    </form>
  );
}
