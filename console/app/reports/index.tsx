// Reports: the tabs, the period and the filters around each report.

import { RefreshCw } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { may, now, tenant } from "../api/session";
import { useFields, useLoad } from "../lib/hooks";
import { hrefOf, route } from "../lib/route";
import { Button } from "../ui/button";
import { Notice } from "../ui/feedback";
import { Field, Page, Tabs } from "../ui/layout";
import { AgentField, ChannelField, QueueField, useCatalog } from "../ui/names";
import { Segments } from "../ui/segments";
import { Overdue, Tickets } from "./lists";
import { t } from "./messages";
import { daysOf, type Preset, presetPeriod, PRESETS } from "./period";
import { PeriodReport } from "./report";
import { readReport } from "./requests";
import { rowName } from "./table";
import { INTERVALS } from "./timeline";
import "./reports.css";

/** Each tab, and the permission that it needs. */
const TABS = {
  queues: "read_figures", agents: "read_floor", channels: "read_figures", responses: "read_figures", stays: "read_figures", tags: "read_transcripts",
  overdue: "read_floor", tickets: "read_floor",
};
type Tab = keyof typeof TABS;
type Fields = Record<"from" | "to" | "interval" | "queue" | "channel" | "agent", string>;

const PRESET_DAYS: Partial<Record<Preset, number>> = { "today": 1, "last-7": 7, "last-30": 30 };
const FIRST_DAY = "1970-01-02";

/** By tenant, so that Back from a drill-down finds the report as it was. */
const lastFields = new Map<number | null, Fields>();

export default function Reports(): VNode {
  const catalog = useCatalog();
  const tabs = (Object.keys(TABS) as Tab[]).filter((name) => may(TABS[name]));
  const tab = tabs.find((name) => name === route.value.parts[0]) ?? "queues";
  const [fields, bind, set] = useFields(lastFields.get(tenant.value) ?? { ...presetPeriod("today", now()), interval: "", queue: "", channel: "", agent: "" });
  lastFields.set(tenant.value, fields);
  const [turn, refresh] = useState(0);
  const { from, to, queue, channel, agent } = fields;
  const presets = PRESETS.map((value) => ({ value, label: t(`period-${value}`), attributes: { "data-period": value, "data-days": PRESET_DAYS[value] } }));
  const preset = PRESETS.find((one) => JSON.stringify(presetPeriod(one, now())) === JSON.stringify({ from, to }));
  const hasPeriod = tab !== "overdue" && tab !== "tickets";
  const removed = useLoad(async () => {
    const rows = hasPeriod && may("read_floor") && daysOf(fields) >= 1 ? (await readReport("agents", { from, to })).rows : [];
    return rows.filter((row) => row.removed).map((row) => ({ seat: String(row.agent), name: rowName("agents", row) }));
  }, [from, to, hasPeriod, turn]).data;

  function content(): VNode {
    const shared = { catalog, turn };
    if (tab === "overdue") return <Overdue filter={{ queue, channel, assignee: agent }} {...shared} />;
    if (tab === "tickets") return <Tickets filter={{ queue, agent }} {...shared} />;
    if (!(daysOf(fields) >= 1) || from < "1970") return <Notice>{t("bad-period")}</Notice>;
    const interval = INTERVALS.find((one) => one === fields.interval);
    return <PeriodReport key={tab} subject={tab} filter={{ from, to, queue, channel, agent }} interval={interval} {...shared} />;
  }
  const actions = (
    <>
      {hasPeriod && <Segments label={t("period")} options={presets} value={preset} onChoose={(one) => set(presetPeriod(one, now()))} />}
      <Button id="refresh" icon={RefreshCw} onClick={() => refresh(turn + 1)}>{t("refresh")}</Button>
    </>
  );
  return (
    <Page id="reports" title={t("title")} actions={actions}>
      <Tabs label={t("title")} current={tab} tabs={tabs.map((name) => ({ name, label: t(`tab-${name}`), href: hrefOf(["reports", name]) }))} />
      <div id="filters" class="report-filters">
        {hasPeriod && (
          <>
            <Field label={t("from")}><input type="date" min={FIRST_DAY} {...bind("from")} /></Field>
            <Field label={t("to")}><input type="date" min={FIRST_DAY} {...bind("to")} /></Field>
            <Field label={t("interval")}>
              <select {...bind("interval")}><option value="">{t("whole-range")}</option>{INTERVALS.map((one) => <option value={one}>{t(`interval-${one}`)}</option>)}</select>
            </Field>
          </>
        )}
        <QueueField catalog={catalog} field={bind("queue")} empty={t("all")} />
        {tab !== "tickets" && <ChannelField catalog={catalog} field={bind("channel")} empty={t("all")} />}
        <AgentField field={bind("agent")} empty={t("all")} removed={removed} />
      </div>
      {content()}
    </Page>
  );
}
