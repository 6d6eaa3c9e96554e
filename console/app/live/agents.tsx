// The agents with their states and loads. The server filters and pages them.

import { Bot, LogOut, Moon, Pause, Play } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ok } from "../api/client";
import { inTenant, may, staff } from "../api/session";
import { count } from "../lib/format";
import { useAction, useLoad } from "../lib/hooks";
import { Avatar } from "../ui/avatar";
import { Button, IconButton } from "../ui/button";
import { Badge, Problem, toast } from "../ui/feedback";
import { Card, type Column, Pager, Table } from "../ui/layout";
import { type Agent, AGENT_STATES, agentName, type AgentState, labelOf, type LiveView, term } from "../ui/names";
import { Confirm } from "../ui/overlay";
import { StateBar, StateDot } from "../ui/states";
import { commandSeat, ROWS } from "./contact";
import { t } from "./messages";

export interface AgentFilter {
  q: string;
  state?: AgentState;
  offset: number;
}

interface AgentsProps {
  view: LiveView;
  filter: AgentFilter;
  onFilter(filter: AgentFilter): void;
  onShow(agent: Agent): void;
}

const readPauseReasons = () => ok(staff.GET("/v1/tenants/{tenant}/policy/pause-reasons", { params: { path: inTenant() } }));

export function Agents({ view, filter, onFilter, onShow }: AgentsProps): VNode {
  const change = useAction();
  const [leaving, setLeaving] = useState<Agent | null>(null);
  const reasons = useLoad(readPauseReasons, []).data?.items;
  const { offset } = filter;
  // The last page may empty while it is shown.
  useEffect(() => {
    if (offset > 0 && offset >= view.of) onFilter({ ...filter, offset: Math.max(0, offset - ROWS) });
  }, [offset, view.of]);

  const signOut = (agent: Agent): Promise<unknown> => commandSeat(agent.seat, { act: "sign_out" });
  function controls(agent: Agent): VNode | null {
    if (agent.ai) return null;
    if (agent.state === "signed_out") {
      const markAway = (): Promise<void> => commandSeat(agent.seat, { act: "away", away: true }).then(() => toast(t("marked-away"), "good"));
      return <span class="live-controls"><IconButton small key="away" data-act="away" icon={Moon} label={t("act-away")} onClick={() => change.run(markAway)} /></span>;
    }
    const act = ["paused", "not_responding"].includes(agent.state) ? "ready" : "pause";
    return (
      <span class="live-controls">
        <IconButton small key={act} data-act={act} icon={act === "ready" ? Play : Pause} label={t(`act-${act}`)}
          onClick={() => change.run(() => commandSeat(agent.seat, act === "ready" ? { act } : { act, reason: "supervisor" }))} />
        <IconButton small key="out" data-act="sign_out" icon={LogOut} label={t("act-sign_out")}
          onClick={() => (agent.used > 0 ? setLeaving(agent) : change.run(() => signOut(agent)))} />
      </span>
    );
  }
  const who = ({ name, seat, ai }: Agent): VNode => (
    <span class="live-who"><Avatar name={name} icon={ai ? Bot : undefined} size={28} /><bdi>{agentName(name, seat)}</bdi>{ai && <Badge tone="accent">{t("ai")}</Badge>}</span>
  );
  const why = (reason: string): string => (reason === "supervisor" ? t("pause-supervisor") : labelOf(reasons?.find(({ code }) => code === reason), reason));
  const state = ({ state, reason }: Agent): VNode => (
    <><span class="live-state"><StateDot state={state} />{term("state", state)}</span> {reason && <bdi class="hint">{why(reason)}</bdi>}</>
  );
  const load = (agent: Agent): VNode | string => (agent.used === 0
    ? `0 / ${agent.units}`
    : <button type="button" class="live-link" data-load title={t("show-contacts")} onClick={() => onShow(agent)}>{agent.used} / {agent.units}</button>);
  const columns: Column<Agent>[] = [
    { label: t("agent"), cell: who },
    { label: t("state"), cell: state },
    { label: t("load"), number: true, cell: load },
    ...(may("act_at_any_seat") ? [{ label: t("actions"), number: true, cell: controls }] : []),
  ];
  const search = (
    <input type="search" name="q" maxlength={20} aria-label={t("find-agent")} placeholder={t("find-agent")} value={filter.q}
      onInput={(event) => onFilter({ ...filter, q: event.currentTarget.value, offset: 0 })} />
  );
  return (
    <Card id="agents" title={t("agents")} actions={search}>
      <StateBar counts={view.states} />
      <div class="live-states" role="group" aria-label={t("state")}>
        {AGENT_STATES.map((one) => (
          <Button small kind="quiet" data-filter={one} aria-pressed={filter.state === one}
            onClick={() => onFilter({ q: filter.q, state: filter.state === one ? undefined : one, offset: 0 })}>
            <span><StateDot state={one} />{term("state", one)}</span><b>{count(view.states[one])}</b>
          </Button>
        ))}
      </div>
      <Problem error={change.error} />
      <Table caption={t("agents")} columns={columns} rows={view.agents}
        attributes={(agent) => ({ "key": agent.seat, "data-agent": agent.seat, "data-state": agent.state })} />
      <Pager previous={offset > 0 && (() => onFilter({ ...filter, offset: offset - ROWS }))}
        next={offset + ROWS < view.of && (() => onFilter({ ...filter, offset: offset + ROWS }))}>
        {t("rows-of", { from: Math.min(offset + 1, view.of), to: Math.min(offset + ROWS, view.of), of: view.of })}
      </Pager>
      {leaving && (
        <Confirm title={t("act-sign_out")} action={t("act-sign_out")} onClose={() => setLeaving(null)} onConfirm={() => signOut(leaving)}>
          <p>{t("sign-out-busy", { name: agentName(leaving.name, leaving.seat) })}</p>
        </Confirm>
      )}
    </Card>
  );
}
