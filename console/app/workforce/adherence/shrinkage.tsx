// The shrinkage that a report measured, and its use as the default of new plans.

import type { VNode } from "preact";
import { percent } from "../../lib/format";
import { useAction, useLoad } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { Notice, toast } from "../../ui/feedback";
import { Card, Tile, Tiles } from "../../ui/layout";
import { api, can, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { dayLabel } from "../time";
import { length, t } from "./messages";

/** Below this, one missed shift moves the figure by more than four points. */
const RELIABLE_MS = 200 * 3_600_000;

export function ShrinkageCard({ measured, basisMs }: { measured: Schemas["WorkforceShrinkage"]; basisMs: number }): VNode {
  const { data, error, reload } = useLoad(() => api.get<Schemas["WorkforceAdoptedShrinkage"]>("shrinkage"), []);
  const action = useAction();
  const adopted = data?.adopted;
  const change = (send: () => Promise<unknown>) => (): unknown => action.run(() => send().then(reload).then(() => toast(t("saved"), "good")));
  const actions = can("planner") && (
    <Button id="shrinkage-adopt" kind="primary" disabled={action.busy} onClick={change(() => api.put("shrinkage", { from: measured.from, to: measured.to }))}>{t("adopt")}</Button>
  );
  return (
    <Card id="shrinkage" title={t("measured-shrinkage")} lead={t("shrinkage-lead")} actions={actions}>
      <Tiles>
        <Tile name="total" label={t("shrinkage-total")} value={percent(measured.total)}>{t("of-shift-time")}</Tile>
        <Tile name="breaks" label={t("shrinkage-breaks")} value={percent(measured.breaks)}>{t("of-shift-time")}</Tile>
        <Tile name="absence" label={t("shrinkage-absence")} value={percent(measured.absence)}>{t("of-queue-time")}</Tile>
        <Tile name="pauses" label={t("shrinkage-pauses")} value={percent(measured.pauses)}>
          {measured.pause_mean_s ? t("pause-mean", { time: length(measured.pause_mean_s * 1000) }) : t("of-present-time")}
        </Tile>
      </Tiles>
      {basisMs < RELIABLE_MS && <Notice id="shrinkage-thin">{t("shrinkage-thin", { time: length(basisMs) })}</Notice>}
      <Failure error={action.error ?? error} />
      {data && (
        <div class="row">
          <span id="shrinkage-adopted" class="hint grow">
            {adopted ? t("adopted", { total: percent(adopted.total), from: dayLabel(adopted.from), to: dayLabel(adopted.to) }) : t("not-adopted")}
          </span>
          {adopted && can("planner") && <Button id="shrinkage-discard" small disabled={action.busy} onClick={change(() => api.delete("shrinkage"))}>{t("discard")}</Button>}
        </div>
      )}
    </Card>
  );
}
