// When a campaign will finish and what it will do to inbound contacts. It is shown before every start.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../api/client";
import { dateTime } from "../lib/dates";
import { count, percent, seconds } from "../lib/format";
import { submitted, useAction, useLoad } from "../lib/hooks";
import { visibleName } from "../lib/text";
import { Ranged } from "../peak/parts";
import { NumberField } from "../settings/form";
import { Button } from "../ui/button";
import { Failure } from "../ui/failure";
import { Loading, Notice } from "../ui/feedback";
import { type Column, Table } from "../ui/layout";
import { type Catalog, queueName } from "../ui/names";
import { Dialog } from "../ui/overlay";
import { api, type Campaign } from "./api";
import { t, word } from "./messages";

type Forecast = Schemas["CampaignForecast"];
type Inbound = NonNullable<Forecast["inbound"]>;

const METRICS = { service_level: percent, mean_wait_s: seconds, abandonment: percent };
const BOUNDS: Record<string, { min: number; max: number }> = {
  answer_percent: { min: 1, max: 100 }, handle_s: { min: 1, max: 3_600 }, agents: { min: 1, max: 2_000 }, transfer_percent: { min: 0, max: 100 },
  preview_s: { min: 0, max: 600 }, attempts_per_minute: { min: 1, max: 60_000 }, outbound_reserve: { min: 0, max: 2_000 },
};

function Effect({ inbound, catalog }: { inbound: Inbound; catalog?: Catalog }): VNode {
  type Line = { metric: keyof typeof METRICS; queue?: string };
  const { queues } = inbound.with;
  const lines: Line[] = [
    { metric: "service_level" }, ...(queues.length > 1 ? queues : []).map(({ name }): Line => ({ metric: "service_level", queue: name })),
    { metric: "mean_wait_s" }, { metric: "abandonment" },
  ];
  const side = (name: "without" | "with"): Column<Line> => ({
    label: t(`inbound-${name}`),
    number: true,
    cell: ({ metric, queue }) => <Ranged range={(queue ? inbound[name].queues.find((one) => one.name === queue) : inbound[name].total)?.[metric]} text={METRICS[metric]} />,
  });
  const label = ({ metric, queue }: Line): string => [t(`metric-${metric}`), queue && queueName(catalog, queue)].filter(Boolean).join(" · ");
  return <Table id="inbound" caption={t("inbound")} columns={[{ label: t("metric"), cell: label }, side("without"), side("with")]} rows={lines} />;
}

function Prediction({ forecast, catalog }: { forecast: Forecast; catalog?: Catalog }): VNode {
  const { finish, finish_unknown, inbound, inbound_unknown, attempts, abandonment } = forecast;
  const time = (at?: number | null): string => (at ? dateTime(at) : t("finish-too_far"));
  return (
    <>
      <dl class="campaigns-facts">
        <dt>{t("finish")}</dt>
        <dd id="finish">
          {finish ? <><b>{time(finish.median)}</b><p class="hint">{t("finish-between", { low: time(finish.low), high: time(finish.high) })}</p></> : word("finish", finish_unknown ?? "")}
        </dd>
        <dt>{t("rows-left")}</dt><dd>{count(forecast.open_rows)}</dd>
        {attempts && <><dt>{t("attempts")}</dt><dd><Ranged range={attempts} text={count} /></dd></>}
        {abandonment && <><dt>{t("abandonment")}</dt><dd><Ranged range={abandonment} text={percent} /></dd></>}
      </dl>
      <h3>{t("inbound")}</h3>
      {inbound ? <Effect inbound={inbound} catalog={catalog} /> : <Notice id="no-inbound" tone="plain">{word("inbound", inbound_unknown ?? "")}</Notice>}
    </>
  );
}

/** A forecast that is slow or fails does not hold up `start`. */
export function ForecastDialog({ campaign, catalog, start, close }: { campaign: Campaign; catalog?: Catalog; start?: () => Promise<void>; close(): void }): VNode {
  const [stated, setStated] = useState<Record<string, number | undefined>>({});
  const { data, error, reload } = useLoad(() => api.post<Forecast>(`campaigns/${campaign.id}/forecast`, stated), []);
  const [starting, again] = [useAction(), useAction()];
  const isLoading = again.busy || (!data && !error);
  return (
    <Dialog wide id="forecast-dialog" title={start ? t("start-title", { name: visibleName(campaign.settings.name) }) : t("forecast")} onClose={close}>
      {isLoading ? <Loading /> : error ? <Failure error={error} /> : data && <Prediction forecast={data} catalog={catalog} />}
      <form class="stack" onSubmit={submitted(() => again.run(reload))}>
        {!!data?.assumptions.length && <div><h3>{t("assumptions")}</h3><p class="hint">{t("assumptions-lead")}</p></div>}
        <div class="fields">
          {data?.assumptions.map(({ name, value, source }) => (
            <NumberField
              key={name} name={name} label={word("assume", name)} hint={word("source", source)} placeholder={String(value)} {...BOUNDS[name]}
              value={stated[name]} set={(to) => setStated({ ...stated, [name]: to })}
            />
          ))}
        </div>
        <Failure error={starting.error} />
        <div class="row actions">
          <Button id="forecast-again" type="submit" disabled={isLoading}>{t("forecast-again")}</Button>
          {start && <Button id="start-now" kind="primary" disabled={starting.busy} onClick={() => starting.run(() => start().then(close))}>{t("start-now")}</Button>}
        </div>
      </form>
    </Dialog>
  );
}
