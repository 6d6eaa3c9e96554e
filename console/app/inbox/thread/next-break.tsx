// The agent's next break or shift, and whether their schedule has news. A team without schedules sees nothing.

import { CalendarDays } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ok } from "../../api/client";
import { desk, deskGrant } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { locale } from "../../lib/language";
import { hrefOf } from "../../lib/route";
import { Badge } from "../../ui/feedback";
import { everyFiveSeconds } from "../state/clock";
import { t } from "../state/text";
import { nextEvent } from "./next-event";
import "./next-break.css";

const MINUTE_MS = 60_000;
const SOON_MINUTES = 10;
const DAY_MS = 86_400_000;

function when(atMs: number, nowMs: number, timeZone: string): string {
  const dayOf = (ms: number): string => new Date(ms).toLocaleDateString("en", { timeZone });
  const day: Intl.DateTimeFormatOptions = atMs - nowMs > 6 * DAY_MS ? { month: "short", day: "numeric" } : { weekday: "short" };
  const at = new Date(atMs);
  const timeZoneName = at.toLocaleString("en", { timeZone }) === at.toLocaleString("en") ? undefined : "short";
  return at.toLocaleString(locale(), { timeZone, timeZoneName, hourCycle: "h23", hour: "2-digit", minute: "2-digit", ...(dayOf(atMs) !== dayOf(nowMs) && day) });
}

export function NextBreak(): VNode | null {
  const tenant = deskGrant.value?.me.tenant;
  const [isUsed, setUsed] = useState(true);
  const load = () => (tenant ? ok(desk.GET("/v1/tenants/{tenant}/workforce/me/next", { params: { path: { tenant: String(tenant) } } })) : undefined);
  const { data, reload } = useLoad(load, [tenant], (isUsed ? 1 : 5) * MINUTE_MS);
  useEffect(() => data && setUsed(!!data.zone), [data]);
  useEffect(() => {
    const refresh = (): unknown => document.hidden || reload();
    addEventListener("own-schedule", refresh);
    document.addEventListener("visibilitychange", refresh);
    return () => {
      removeEventListener("own-schedule", refresh);
      document.removeEventListener("visibilitychange", refresh);
    };
  }, []);
  if (!data || (!data.shifts.length && !data.notices)) return null;
  const nowMs = everyFiveSeconds();
  const event = nextEvent(data.shifts, nowMs);
  const minutes = event ? Math.ceil((event.atMs - nowMs) / MINUTE_MS) : Infinity;
  const text = event ? t(`upcoming-${event.what}`, { kind: t(`scheduled-${event.kind ?? "other"}`), time: when(event.atMs, nowMs, data.zone ?? "UTC") }) : t("my-shifts");
  return (
    <a id="next-break" class="next-break" href={hrefOf(["workforce", "my-shifts"])} title={t("my-shifts")} data-soon={minutes <= SOON_MINUTES || undefined}>
      <CalendarDays size={16} aria-hidden />
      <span class="ellipsis">{text}{minutes <= SOON_MINUTES && ` · ${t("in-minutes", { n: minutes })}`}</span>
      {data.notices > 0 && <Badge tone="warn">{t("schedule-notices", { count: data.notices })}</Badge>}
    </a>
  );
}
