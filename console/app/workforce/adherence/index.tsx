// Adherence to the published schedule: now, and as a report. The choices are in the address.

import type { VNode } from "preact";
import { navigate, route } from "../../lib/route";
import { Page, Tabs } from "../../ui/layout";
import { href } from "../registry";
import { LiveAdherence } from "./live";
import { t } from "./messages";
import { AdherenceReport } from "./report";
import "./adherence.css";

const TOLERANCES = [0, 1, 2, 3, 5, 10, 15];
const USUAL_TOLERANCE = 5;

export function AdherencePage({ parts }: { parts: string[] }): VNode {
  const { query } = route.value;
  const tolerance = TOLERANCES.find((one) => String(one) === query.get("tolerance")) ?? USUAL_TOLERANCE;
  const [from, to] = [query.get("from") ?? undefined, query.get("to") ?? undefined];
  const tab = parts[0] === "report" ? "report" : "live";
  const at = (name: string, changed = {}): string => href("adherence", [name], { from, to, tolerance, ...changed });
  const choice = (
    <select id="adherence-tolerance" aria-label={t("tolerance")} title={t("tolerance")} value={tolerance}
      onChange={(event) => navigate(at(tab, { tolerance: event.currentTarget.value }), "replace")}>
      {TOLERANCES.map((min) => <option value={min}>{min ? t("tolerance-of", { min }) : t("tolerance-none")}</option>)}
    </select>
  );
  return (
    <Page id="adherence" title={t("adherence")} lead={t("lead")} actions={choice}>
      <Tabs label={t("adherence")} current={tab} tabs={["live", "report"].map((name) => ({ name, label: t(`tab-${name}`), href: at(name) }))} />
      {tab === "live" ? <LiveAdherence tolerance={tolerance} /> : <AdherenceReport {...{ from, to, tolerance }} link={(days) => at("report", days)} />}
    </Page>
  );
}
