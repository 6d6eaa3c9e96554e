// How many people are idle. The live view's own count includes AI agents.

import { type LiveView, readLive } from "../ui/names";

const PAGE = 100;

export const hasAiAgent = (view: LiveView): boolean => view.queues.some((queue) => queue.ai_ready > 0) || view.agents.some((agent) => agent.ai);

export async function countIdlePeople(): Promise<number> {
  let people = 0;
  for (let offset = 0; ; offset += PAGE) {
    const { agents, of } = await readLive({ state: "ready", offset, limit: PAGE });
    people += agents.filter((agent) => !agent.ai).length;
    if (offset + PAGE >= of) return people;
  }
}
