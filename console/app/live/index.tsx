// Live: headline figures, queues, open contacts, agents and channels. `#/live/CONVERSATION` watches one conversation beside them.

import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { inTenant, may, now, staff } from "../api/session";
import { useLoad } from "../lib/hooks";
import { route } from "../lib/route";
import { withFigures, withoutFigures } from "../reports/people";
import { FIGURES_POLL_MS, readFigures, readLastHour } from "../reports/requests";
import { Badge, Loading, Problem } from "../ui/feedback";
import { Page } from "../ui/layout";
import { type Agent, readLive } from "../ui/names";
import { Agents, type AgentFilter } from "./agents";
import { ROWS } from "./contact";
import { Contacts } from "./contacts";
import { t } from "./messages";
import { Channels, Headlines, LastHour, Queues, TREND_POLL_MS } from "./overview";
import { Watch } from "./watch";
import "./live.css";

const POLL_MS = 500;

export default function Live(): VNode {
  const [filter, setFilter] = useState<AgentFilter>({ q: "", offset: 0 });
  const [shown, show] = useState<{ agent?: Agent; queue?: string }>({});
  const { data, error } = useLoad(() => readLive({ ...filter, limit: ROWS }), [filter.q.trim(), filter.state, filter.offset], POLL_MS);
  const hour = useLoad(readLastHour, [], TREND_POLL_MS);
  const figures = useLoad(() => readFigures(staff, inTenant().tenant, now()), [], FIGURES_POLL_MS);
  // The last view stays while another page of agents loads, so that the search field keeps its focus.
  const last = useRef(data);
  last.current = data ?? last.current;
  const view = last.current && { ...last.current, queues: last.current.queues.map((queue) => (figures.data || figures.error ? withFigures(queue, figures.data) : withoutFigures(queue))) };
  const watched = may("read_transcripts") ? route.value.parts[0] : undefined;
  function reveal(what: typeof shown): void {
    show(what);
    document.getElementById("contacts")?.scrollIntoView({ block: "nearest" });
  }
  return (
    <div class={watched && view ? "live watching" : "live"}>
      <Page title={t("title")} lead={t("lead")} actions={view && <Badge tone={error ? "bad" : "good"}>{t(error ? "not-updating" : "updating")}</Badge>}>
        <Problem error={error} />
        {!view && !error && <Loading />}
        {view && (
          <div class={error ? "live-grid stale" : "live-grid"}>
            <Headlines view={view} hour={hour.data} />
            <Queues view={view} onShow={(queue) => reveal({ queue })} />
            {!watched && <LastHour {...hour} />}
            <Contacts view={view} {...shown} onShow={show} watched={watched} />
            <div class="stack">
              <Agents view={view} filter={filter} onFilter={setFilter} onShow={(agent) => reveal({ agent })} />
              <Channels view={view} />
            </div>
          </div>
        )}
      </Page>
      {watched && view && <Watch key={watched} view={view} conversation={watched} />}
    </div>
  );
}
