// A forecast version beside what then happened.

import { Hourglass } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count, percent, seconds } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { paletteColor } from "../../ui/chart";
import { Empty, Loading, Notice } from "../../ui/feedback";
import { Card, type Column, Page, Table, Tile, Tiles } from "../../ui/layout";
import { api, isLocal, path, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { IntervalChart } from "../interval-chart";
import { href } from "../registry";
import { dayLabel } from "../time";
import { t } from "./messages";
import { type Chosen, dayRange, lastDay, Lines, Name, QueuePicker, signedPercent, useZoom, WithVersion } from "./parts";
import { Simulator } from "./simulator";

type Errors = Schemas["WorkforceForecastErrors"];

const errorColumns = (): Column<{ errors?: Errors | null }>[] => [
  { label: t("forecast"), number: true, cell: ({ errors }) => count(errors?.forecast) },
  { label: t("actual"), number: true, cell: ({ errors }) => count(errors?.actual) },
  { label: t("bias"), number: true, cell: ({ errors }) => signedPercent(errors?.bias) },
  { label: t("wape"), number: true, cell: ({ errors }) => percent(errors?.wape) },
  { label: t("wape-floor"), number: true, cell: ({ errors }) => percent(errors?.wape_floor) },
];

function Shown({ version, picker }: Chosen): VNode {
  const [queue, setQueue] = useState("");
  const { data, error } = useLoad(() => api.get<Schemas["WorkforceAccuracy"]>(path`forecasts/${version.id}/accuracy`, { queue: queue || undefined }), [queue]);
  const total = data?.total;
  const zoom = useZoom(data?.starts_ms ?? [], version.zone);
  return (
    <Page title={t("accuracy")} lead={t("accuracy-lead")}>
      <div class="row">
        {picker}
        <QueuePicker queues={version.queues} value={queue} set={setQueue} />
        <span class="hint">{`${dayRange(version.first, lastDay(version))} · ${version.zone}`}</span>
      </div>
      <Failure error={error} />
      {!data && !error && <Loading />}
      {data && !total && (
        <Empty icon={Hourglass} title={t("no-actuals")}>{isLocal ? <a href={href("data")}>{t("add-actuals")}</a> : <p>{t("await-actuals")}</p>}</Empty>
      )}
      {data && total && (
        <>
          {data.notes.length > 0 && <Notice><Lines lines={data.notes} /></Notice>}
          <Tiles id="accuracy-totals">
            <Tile name="actual" label={t("actual")} value={count(total.actual)}>{`${t("forecast")}: ${count(total.forecast)}`}</Tile>
            <Tile name="bias" label={t("bias")} value={signedPercent(total.bias)} />
            <Tile name="wape" label={t("wape")} value={percent(total.wape)}>{`${t("wape-floor")}: ${percent(total.wape_floor)}`}</Tile>
            {version.overrides > 0 && <Tile name="base_wape" label={t("wape-before")} value={percent(total.base_wape)} />}
            <Tile name="aht" label={t("actual-aht")} value={seconds(total.actual_aht_s)}>{`${t("forecast")}: ${seconds(total.forecast_aht_s)}`}</Tile>
          </Tiles>
          <Card title={t("contacts-by-interval")} lead={data.source ? t("actuals-from-file", { name: visibleName(data.source) }) : t("actuals-from-node")} actions={zoom.picker}>
            <IntervalChart tall label={t("contacts-by-interval")} unit="count" zone={data.zone} x={zoom.cut(data.starts_ms)} series={[
              { label: t("actual"), values: zoom.cut(data.actual), color: paletteColor(1), kind: "area" },
              { label: t("forecast"), values: zoom.cut(data.forecast), color: paletteColor(0), kind: "line" },
            ]} />
          </Card>
          <div class="columns">
            <Card title={t("by-day")}>
              <Table<(typeof data.days)[number]> id="accuracy-days" caption={t("by-day")} rows={data.days.filter(({ errors }) => errors)}
                columns={[{ label: t("day"), cell: ({ day }) => dayLabel(day) }, ...errorColumns()]} />
            </Card>
            <Card title={t("by-queue")}>
              <Table<(typeof data.queues)[number]> id="accuracy-queues" caption={t("by-queue")} rows={data.queues}
                columns={[{ label: t("queue"), cell: ({ name }) => <Name text={name} /> }, ...errorColumns()]} />
              <p class="hint">{t("errors-explained")}</p>
            </Card>
          </div>
        </>
      )}
      <Simulator />
    </Page>
  );
}

export const AccuracyPage = ({ parts }: { parts: string[] }): VNode => (
  <WithVersion page="accuracy" id={parts[0]} rest={<Simulator />}>{(chosen) => <Shown key={chosen.version.id} {...chosen} />}</WithVersion>
);
