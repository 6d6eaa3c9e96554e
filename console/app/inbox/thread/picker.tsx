// Choosing a queue or a colleague for a transfer or an invitation.
//
// Rows keep their order while it is open, so a change of presence never moves another row under Enter.

import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { fitting, isComposing, visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { Button } from "../../ui/button";
import { toast, type Tone } from "../../ui/feedback";
import { Field } from "../../ui/layout";
import { isMailThread } from "../mail/thread";
import { OutsideButton } from "../phone/outside";
import { invite, transfer } from "../state/actions";
import type { Chat } from "../state/chat";
import { directory } from "../state/people";
import { focusOn } from "../state/screen";
import { canSnooze } from "../state/status";
import { catalogue, isOwn, queueName } from "../state/store";
import { t, whyText } from "../state/text";
import { Chooser, type Option } from "./chooser";

const REFRESH_MS = 2_000;
const SEARCH_AFTER_MS = 150;
const ROWS_MAX = 50;
const TONES: Record<string, Tone> = { ready: "good", busy: "warn", paused: "warn", not_responding: "bad" };

type Colleague = Schemas["Colleague"];
type QueueLoad = { name: string; waiting: number; ready: number; free: number };

interface Directory {
  agents: Map<string, Colleague>;
  queues: QueueLoad[];
  state: "loading" | "loaded" | "failed";
  hasMore: boolean;
}

/** The colleagues who match a search, kept up to date. */
function useDirectory(search: string, fits: (agent: Colleague) => boolean): Directory & { colleagues: Colleague[] } {
  const [known, setKnown] = useState<Directory>({ agents: new Map(), queues: [], state: "loading", hasMore: false });
  const colleagues = [...known.agents.values()].filter(fits);
  const shown = useRef("");
  shown.current = known.state === "loaded" ? colleagues.slice(0, ROWS_MAX).map((agent) => agent.seat).join(",") : "";
  useEffect(() => {
    async function load(seats?: string): Promise<void> {
      const page = await directory(seats ? { seats } : { q: search || undefined }).catch(() => null);
      setKnown((before) => !page ? { ...before, state: "failed" } : {
        agents: new Map([...before.agents, ...page.agents.map((agent) => [agent.seat, agent] as const)]),
        queues: page.queues as QueueLoad[],
        state: "loaded",
        hasMore: seats ? before.hasMore : page.more,
      });
    }
    const first = setTimeout(() => load(), search ? SEARCH_AFTER_MS : 0);
    const again = setInterval(() => load(shown.current), REFRESH_MS);
    return () => {
      clearTimeout(first);
      clearInterval(again);
    };
  }, [search]);
  return { ...known, colleagues };
}

const badge = (state: string, text: string): VNode => <small class={`badge ${TONES[state] ?? "plain"}`} data-state={state}>{text}</small>;

/** Enter in the note goes on to the search, and never chooses a row. */
function onNoteKey(event: KeyboardEvent): void {
  if (isComposing(event) || event.key !== "Enter" || event.shiftKey) return;
  event.preventDefault();
  document.getElementById("search")?.focus();
}

export function Picker({ chat, name, outdated }: { chat: Chat; name: "transfer" | "invite"; outdated: string | false }): VNode {
  const [search, setSearch] = useState("");
  const [role, setRole] = useState<"consult" | "conference">("consult");
  const isInvite = name === "invite";
  const matches = (text: string): boolean => text.toLowerCase().includes(search.trim().toLowerCase());
  const { colleagues, queues, state, hasMore } = useDirectory(search.trim(), (agent) => !isOwn(agent.seat) && matches(agent.name) && !(agent.ai && isInvite));

  function queueOption(queue: string): Option {
    const load = queues.find((one) => one.name === queue);
    return {
      label: queueName(queue),
      group: t("queues"),
      detail: load && badge(load.free ? "ready" : load.ready ? "busy" : "signed_out", t("queue-load", { ready: load.ready, waiting: load.waiting })),
      data: { "data-to-queue": queue },
      run: () => transfer(chat, { queue }),
    };
  }

  function agentOption(agent: Colleague): Option {
    const presence = agent.presence === "ready" && agent.free === 0 ? "busy" : agent.presence;
    return {
      label: agent.ai ? `${visibleName(agent.name)} · ${t("ai")}` : visibleName(agent.name),
      group: t("colleagues"),
      lead: <Avatar name={agent.name} size={26} />,
      detail: badge(presence, t(`presence-${presence}`)),
      data: { "data-to-seat": agent.seat },
      isUnnumbered: true,
      run() {
        const canWait = !isInvite && !agent.ai && canSnooze(chat) && (isMailThread(chat) || Boolean(chat.origin.peek()));
        // The note is stored first, so it would outlast the node's refusal.
        if (presence === "signed_out" && !canWait) toast(t("failed", { why: whyText("not-signed-in") }), "bad");
        else if (isInvite) invite(chat, agent.seat, role);
        else transfer(chat, { seat: agent.seat });
      },
    };
  }

  function chooseRole(to: typeof role): void {
    setRole(to);
    focusOn("#search");
  }

  const targets = isInvite ? [] : catalogue.value.queues.filter((one) => one.transfer !== false && (matches(one.name) || matches(queueName(one.name))));
  const options = [...targets.map((one) => queueOption(one.name)), ...colleagues.slice(0, ROWS_MAX).map(agentOption)];
  const isEmpty = state === "loaded" && !colleagues.length;
  const status = state === "failed" ? t("directory-failed") : isEmpty ? t("directory-none") : (hasMore || colleagues.length > ROWS_MAX) && t("directory-more");
  const footer = <><small class="hint" role="status">{status}</small><OutsideButton chat={chat} /></>;
  return (
    <Chooser name={name} title={t(`${name}-to`)} options={options} outdated={outdated} footer={footer} search={{ hint: t(`${name}-search`), text: search, onInput: setSearch }}>
      {isInvite && (
        <div class="picker-roles">
          {(["consult", "conference"] as const).map((one) => (
            <Button small value={one} aria-pressed={role === one} onClick={() => chooseRole(one)}>{t(`invite-${one}`)}</Button>
          ))}
          <p class="hint">{t(`invite-${role}-lead`)}</p>
        </div>
      )}
      <Field label={t("transfer-note")} hint={t("transfer-note-hint")}>
        <textarea id="transfer-note" rows={2} value={chat.handover.value} onKeyDown={onNoteKey}
          onInput={(event) => (chat.handover.value = fitting(event.currentTarget.value).text)} />
      </Field>
    </Chooser>
  );
}
