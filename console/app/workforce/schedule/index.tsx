// The Schedule page: the week that the address names, or else the current or newest one, or the form for a new one.

import { CalendarRange } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { zone } from "../../lib/format";
import { useLoad } from "../../lib/hooks";
import { navigate, route } from "../../lib/route";
import { Empty, Loading } from "../../ui/feedback";
import { Card, Page } from "../../ui/layout";
import { api, can, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { today } from "../time";
import { t } from "./messages";
import { NewWeek } from "./new";
import { Week } from "./week";
import "./schedule.css";

export function SchedulePage({ parts: [named] }: { parts: string[] }): VNode {
  const plans = can("planner");
  const { data, error, reload } = useLoad(() => api.get<Schemas["WorkforceScheduleList"]>("schedules"), [named]);
  const weeks = data?.schedules.filter((one) => plans || one.is_published);
  // A planner works on the newest week, and a supervisor in the current one.
  const usual = (plans ? weeks?.[0] : (weeks?.find((one) => one.week <= today(zone)) ?? weeks?.at(-1)))?.week ?? (weeks && plans ? "new" : undefined);
  useLayoutEffect(() => void (!named && usual && navigate(href("schedule", [usual]), "replace")), [named, usual]);
  const isPublished = !plans || route.value.query.get("version") === "published";
  if (weeks && named === "new" && plans) return <NewWeek weeks={weeks} />;
  if (weeks && named && named !== "new") return <Week key={`${named} ${isPublished}`} week={named} weeks={weeks} isReadOnly={isPublished} onListed={reload} />;
  return (
    <Page title={t("schedule")}>
      <Failure error={error} />
      {weeks && !usual ? <Card><Empty icon={CalendarRange} title={t("none-published")}>{t("none-published-lead")}</Empty></Card> : !error && <Loading />}
    </Page>
  );
}
