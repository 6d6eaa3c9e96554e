// Who follows the schedule at this moment.

import { CalendarOff } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok } from "../../api/client";
import { inTenant, staff } from "../../api/session";
import { count, UNKNOWN } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Badge, Empty, Loading, type Tone } from "../../ui/feedback";
import { Card, type Column, Table, Tile, Tiles } from "../../ui/layout";
import { labelOf, term } from "../../ui/names";
import { Segments } from "../../ui/segments";
import { StateDot } from "../../ui/states";
import { api, can, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { times } from "../time";
import { length, t } from "./messages";

type Person = Schemas["WorkforceLiveAdherencePerson"];

const EVERY_MS = 10_000;
const TONES: Record<Person["status"], Tone> = { out: "bad", tolerated: "warn", unscheduled: "plain", in: "good" };

const readPauseReasons = () => ok(staff.GET("/v1/tenants/{tenant}/policy/pause-reasons", { params: { path: inTenant() } }));

export const NothingPublished = ({ title }: { title: string }): VNode => (
  <Card><Empty icon={CalendarOff} title={title}>
    <span class="hint">{t("needs-schedule")}</span>
    {can("planner") && <a href={href("schedule")}>{t("open-schedules")}</a>}
  </Empty></Card>
);

export function LiveAdherence({ tolerance }: { tolerance: number }): VNode {
  const { data, error } = useLoad(() => api.get<Schemas["WorkforceLiveAdherence"]>("adherence/live", { tolerance_min: tolerance }), [tolerance], EVERY_MS);
  const reasons = useLoad(readPauseReasons, []).data?.items;
  const [isOnlyOut, showOnlyOut] = useState(false);
  if (!data) return error ? <Failure error={error} /> : <Loading />;
  const { zone } = data;
  if (!zone) return <NothingPublished title={t("none-now")} />;
  // A pause code that the policy does not list comes as a hash.
  const state = ({ state, reason }: Person): VNode => (
    <span class="adherence-state">
      <StateDot state={state} />{term("state", state)}
      {reason && !reason.startsWith("#") && <bdi class="hint">{labelOf(reasons?.find(({ code }) => code === reason), reason)}</bdi>}
    </span>
  );
  const columns: Column<Person>[] = [
    { label: t("person"), cell: (one) => <bdi>{visibleName(one.name)}</bdi> },
    { label: t("status"), cell: (one) => <Badge tone={TONES[one.status]}>{one.status === "out" ? t(`deviation-${one.deviation}`) : t(`status-${one.status}`)}</Badge> },
    { label: t("for"), number: true, cell: (one) => (typeof one.deviation_ms === "number" ? length(one.deviation_ms) : UNKNOWN) },
    { label: t("scheduled-for"), cell: (one) => t(`planned-${one.planned}`) },
    { label: t("present-state"), cell: state },
    { label: t("shift"), cell: (one) => (one.shift_start_ms && one.shift_end_ms ? times(one.shift_start_ms, one.shift_end_ms, zone) : UNKNOWN) },
  ];
  const options = [{ value: false, label: t("everybody") }, { value: true, label: t("out") }];
  return (
    <>
      <Failure error={error} />
      <Tiles id="adherence-now">
        <Tile name="out" label={t("out")} value={count(data.out)} tone={data.out ? "bad" : "good"} />
        <Tile name="scheduled" label={t("scheduled-now")} value={count(data.scheduled)} />
        <Tile name="on_queue" label={t("on-queue-now")} value={count(data.on_queue)} />
      </Tiles>
      <Card title={t("people")} lead={t("in-zone", { zone })} actions={<Segments label={t("show")} options={options} value={isOnlyOut} onChoose={showOnlyOut} />}>
        <Table id="adherence-live" caption={t("people")} columns={columns} rows={data.people.filter((one) => !isOnlyOut || one.status === "out")}
          attributes={(one) => ({ key: one.id, "data-person": one.id, "data-status": one.status, "data-deviation": one.deviation })}
          empty={t(isOnlyOut ? "nobody-out" : "nobody-now")} />
      </Card>
    </>
  );
}
