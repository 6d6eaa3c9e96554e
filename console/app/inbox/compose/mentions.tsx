// Completes a colleague's name after @ in an internal note.

import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { directory } from "../state/people";
import { isOwn } from "../state/store";
import { insertText } from "./field";
import { t } from "./messages";
import { type Match, mentionAt } from "./text";
import "./pickers.css";

type Colleague = Schemas["Colleague"];

const ROWS_MAX = 6;
const SEARCH_AFTER_MS = 200;

export interface Mentions {
  list: VNode | false;
  /** The id of the highlighted row. */
  active?: string;
  /** Call it when the text or the caret has changed. */
  follow(field: HTMLTextAreaElement): void;
  close(): void;
  /** Whether the list has used the key. */
  takes(event: KeyboardEvent): boolean;
}

export function useMentions(isOn: boolean): Mentions {
  const known = useRef({ agents: new Map<string, Colleague>(), isCut: false }).current;
  // Only a key highlights a row. Names that arrive later are listed, and Enter still sends the note.
  const [open, setOpen] = useState<{ match: Match; seat?: string } | null>(null);
  const [, redraw] = useState({});
  const matching = (text: string): Colleague[] =>
    [...known.agents.values()].filter(({ name }) => name.toLowerCase().includes(text.toLowerCase())).slice(0, ROWS_MAX);
  const rows = isOn && open ? matching(open.match.text) : [];

  async function load(q?: string): Promise<void> {
    const page = await directory({ q }).catch(() => undefined);
    for (const agent of page?.agents ?? []) if (!agent.ai && agent.name && !isOwn(agent.seat)) known.agents.set(agent.seat, agent);
    if (!q) known.isCut = page?.more ?? true;
    redraw({});
  }
  useLayoutEffect(() => {
    setOpen(null);
    if (isOn) load();
  }, [isOn]);
  useEffect(() => {
    const timer = open && known.isCut ? setTimeout(load, SEARCH_AFTER_MS, open.match.text || undefined) : undefined;
    return () => clearTimeout(timer);
  }, [open?.match.text]);

  function follow(field: HTMLTextAreaElement): void {
    const match = isOn ? mentionAt(field.value, field.selectionEnd) : undefined;
    setOpen(match ? { match, seat: matching(match.text)[0]?.seat } : null);
  }

  const choose = (agent: Colleague): void => insertText(`@${visibleName(agent.name)} `, open?.match);

  function takes({ key, shiftKey }: KeyboardEvent): boolean {
    if (!open) return false;
    const at = rows.findIndex((agent) => agent.seat === open.seat);
    if (["Escape", "ArrowLeft", "ArrowRight", "Home", "End"].includes(key)) setOpen(null);
    if (!rows.length) return false;
    if (key === "ArrowDown" || key === "ArrowUp") setOpen({ ...open, seat: rows.at(key === "ArrowUp" ? Math.max(at, 0) - 1 : (at + 1) % rows.length)?.seat });
    else if ((key === "Enter" || key === "Tab") && !shiftKey && at >= 0) choose(rows[at]);
    else return key === "Escape";
    return true;
  }

  const list = rows.length > 0 && (
    <div class="compose-panel compose-mentions" onMouseDown={(event) => event.preventDefault()}>
      <div class="compose-options" id="mentions" role="listbox" aria-label={t("mention")}>
        {rows.map((agent) => (
          <div key={agent.seat} id={`mention-${agent.seat}`} role="option" aria-selected={agent.seat === open?.seat}
            class={agent.seat === open?.seat ? "compose-option picked" : "compose-option"} onClick={() => choose(agent)}>
            <Avatar name={agent.name} size={24} />
            <span class="grow"><bdi>{visibleName(agent.name)}</bdi></span>
            <small>{t(`presence-${agent.presence}`)}</small>
          </div>
        ))}
      </div>
      <p class="hint">{t("mention-hint")}</p>
    </div>
  );
  return { list, active: list && open?.seat ? `mention-${open.seat}` : undefined, follow, close: () => setOpen(null), takes };
}
