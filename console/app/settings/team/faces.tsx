// A few agents at a glance.

import { Bot } from "lucide-preact";
import type { VNode } from "preact";
import { visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { Badge } from "../../ui/feedback";
import { t } from "./messages";
import { type Agent, isAi } from "./roster";
import "./list.css";

const SHOWN = 3;

export function Faces({ agents, none }: { agents: Agent[]; none: string }): VNode {
  if (agents.length === 0) return <Badge tone="warn">{none}</Badge>;
  const shown = agents.slice(0, SHOWN);
  const names = shown.map((agent) => visibleName(agent.name)).join(t("comma"));
  return (
    <div class="entry-person">
      <span class="entry-faces">{shown.map((agent) => <Avatar name={agent.name} icon={isAi(agent) ? Bot : undefined} size={26} />)}</span>
      <span class="hint">{agents.length > SHOWN ? t("and-more", { names, count: agents.length - SHOWN }) : names}</span>
    </div>
  );
}
