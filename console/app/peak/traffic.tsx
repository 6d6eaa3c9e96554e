// The traffic that a forecast assumes.

import type { VNode } from "preact";
import { submitted, useFields } from "../lib/hooks";
import { Button } from "../ui/button";
import { Field } from "../ui/layout";
import { type Catalog, queueName } from "../ui/names";
import { PERCENT_MAX, type Traffic } from "./forecast";
import { t } from "./messages";

export function TrafficForm({ catalog, onApply }: { catalog?: Catalog; onApply(traffic: Traffic): void }): VNode {
  const [fields, bind] = useFields<Record<string, string>>({ percent: "100", from_minute: "0", accepts_percent: "50", ai_resolves_percent: "50" });
  const queues = catalog?.queues ?? [];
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
      {number("percent", t("traffic-percent"), PERCENT_MAX)}
      {number("from_minute", t("traffic-from"), 59)}
      <Button kind="primary" type="submit">{t("forecast")}</Button>
      <details>
        <summary>{t("traffic-more")}</summary>
        <div class="fields">
          {queues.map(({ name }) => (
            <Field key={name} label={t("traffic-rate", { queue: queueName(catalog, name) })}>
              <input type="number" min={0} placeholder={t("traffic-rate-default")} {...bind(`rate ${name}`)} />
            </Field>
          ))}
          {number("accepts_percent", t("traffic-accepts"), 100)}
          {number("ai_resolves_percent", t("traffic-ai"), 100)}
        </div>
      </details>
    </form>
  );
}
