// Tries the form as it stands in the editor. The server's engine plays the whole conversation again at every change.

import { Paperclip, RotateCcw, SendHorizontal } from "lucide-preact";
import { Fragment, type VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { submitted } from "../../lib/hooks";
import { language } from "../../lib/language";
import { visible, visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { Notice, Problem } from "../../ui/feedback";
import { Segments } from "../../ui/segments";
import { FaultList, TextField } from "../form";
import { queueOptions } from "../resources/api";
import { useForm } from "../resources/context";
import { toToml } from "../resources/json";
import { fileOf, previewForm, useDefinition } from "./api";
import { resultFields } from "./definition";
import { t } from "./messages";

type Talk = Required<Pick<Schemas["PreviewForm"], "language" | "channel" | "events">>;
type TalkEvent = Talk["events"][number];

const TYPING_PAUSE_MS = 400;
const [LANGUAGES, CHANNELS] = [["en", "zh"], ["chat", "sms", "voice"]] as const;

function Outcome({ outcome }: { outcome: Schemas["FormOutcome"] }): VNode {
  const queue = queueOptions(useForm().policy).find(([name]) => name === outcome.queue)?.[1] ?? visibleName(outcome.queue ?? t("usual-queue"));
  return (
    <div class="guided-outcome" id="try-outcome" data-ending={outcome.ending}>
      <strong>{outcome.hands_over ? t("goes-to", { queue, priority: visibleName(outcome.class ?? t("same-class")) }) : t("stays")}</strong>
      {!!outcome.rule && <span class="hint">{t("by-rule", { number: outcome.rule })}</span>}
      <p>{visible(outcome.summary[language.value])}</p>
    </div>
  );
}

function ToolResult({ fields, add }: { fields: string[]; add(event: TalkEvent): void }): VNode {
  const [typed, setTyped] = useState(new Map<string, string | undefined>());
  const result = Object.fromEntries([...typed].map(([name, text]) => [name, text === "true" || text === "false" ? text === "true" : text]));
  return (
    <form class="stack" onSubmit={submitted(() => add({ type: "tool_result", result }))}>
      <p class="hint">{t("try-tool-hint")}</p>
      {fields.map((name) => <TextField key={name} label={visibleName(name)} name={`try-${name}`} value={typed.get(name)} set={(text) => setTyped(new Map(typed).set(name, text))} />)}
      <div class="row">
        <Button small type="submit" id="try-result">{t("event-tool_result")}</Button>
        <Button small id="try-failure" onClick={() => add({ type: "tool_failed" })}>{t("event-tool_failed")}</Button>
      </div>
    </form>
  );
}

export function Preview(): VNode {
  const form = useForm();
  const { definition } = useDefinition(form);
  const [talk, setTalk] = useState<Talk>({ language: language.peek(), channel: "chat", events: [] });
  const [{ played, result, error }, setAnswer] = useState<{ played?: Talk; result?: Schemas["FormPreview"]; error?: unknown }>({});
  const [typed, setTyped] = useState("");
  const log = useRef<HTMLDivElement>(null);
  const file = form.draft.files[fileOf(form)] ?? (definition && { text: toToml(definition) });
  useEffect(() => {
    if (!file) return undefined;
    let isCurrent = true;
    const play = (): Promise<unknown> => previewForm(form, { ...file, ...talk }).then(
      (answer) => isCurrent && setAnswer({ played: talk, result: answer }),
      (failure: unknown) => isCurrent && setAnswer({ played: talk, error: failure }),
    );
    const timer = setTimeout(play, played === talk ? TYPING_PAUSE_MS : 0);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [JSON.stringify(file), talk]);
  useLayoutEffect(() => void log.current?.scrollTo(0, log.current.scrollHeight), [played]);

  const all = result?.steps ?? [];
  // An edit may make the form end earlier than it did.
  const steps = all.slice(0, all.findIndex((step) => step.outcome) + 1 || undefined);
  const last = steps.findLast((step) => step.say || step.tool);
  const add = (event: TalkEvent): void => setTalk((now) => ({ ...now, events: [...now.events, event] }));
  const restart = (change: Partial<Talk>): void => setTalk({ ...talk, ...change, events: [] });
  function send(): void {
    if (typed.trim()) add({ type: "message", text: typed });
    setTyped("");
  }
  function turn({ say, tool, outcome }: Schemas["FormStep"], index: number): VNode {
    const event = played?.events[index - 1];
    return (
      <Fragment key={index}>
        {event && <p class="guided-bubble guided-own">{event.text ? visible(event.text) : t(`event-${event.type}`)}</p>}
        {say && <p class="guided-bubble">{visible(say)}</p>}
        {tool && <code>{visible(`${tool.name} ${JSON.stringify(tool.arguments)}`)}</code>}
        {outcome && <Outcome outcome={outcome} />}
      </Fragment>
    );
  }
  return (
    <section class="guided-preview card stack" id="try" aria-label={t("try")} aria-busy={!!file && played !== talk}>
      <div class="row"><h2 class="grow">{t("try")}</h2><IconButton small id="try-restart" icon={RotateCcw} label={t("try-restart")} onClick={() => restart({})} /></div>
      <div class="row">
        <Segments<Talk["language"]>
          label={t("try-language")} value={talk.language} onChoose={(to) => restart({ language: to })}
          options={LANGUAGES.map((value) => ({ value, label: t(`try-${value}`), attributes: { "data-try": value } }))}
        />
        <Segments<Talk["channel"]>
          label={t("try-channel")} value={talk.channel} onChoose={(channel) => restart({ channel })}
          options={CHANNELS.map((value) => ({ value, label: t(`try-${value}`), attributes: { "data-try": value } }))}
        />
      </div>
      <Problem error={error} />
      {!!result?.findings.length && <Notice id="try-findings">{t("findings")}<FaultList faults={result.findings} /></Notice>}
      {last && <div class="guided-log" id="try-log" ref={log} role="log" aria-label={t("try")} tabindex={0}>{steps.map(turn)}</div>}
      {last?.tool && <ToolResult fields={resultFields(definition ?? {})} add={add} />}
      {last && !last.tool && !last.outcome && (
        <>
          <div class="row">
            {talk.channel === "chat" && last.choices.map((text, index) => <Button small key={text} data-answer={index} onClick={() => add({ type: "message", text })}>{visibleName(text)}</Button>)}
            <Button small kind="quiet" id="try-silence" onClick={() => add({ type: "silence" })}>{t("event-silence")}</Button>
          </div>
          <form class="row guided-compose" onSubmit={submitted(send)}>
            <input class="grow" id="try-text" aria-label={t("try-answer")} placeholder={t("try-answer")} autocomplete="off" maxLength={1000} value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />
            {talk.channel === "chat" && <IconButton id="try-file" icon={Paperclip} label={t("event-file")} onClick={() => add({ type: "file" })} />}
            <IconButton type="submit" id="try-send" icon={SendHorizontal} label={t("try-send")} />
          </form>
        </>
      )}
      {!!result?.paths && <p class="hint">{result.all_paths ? t("paths-all", { count: result.paths }) : t("paths-some", { count: result.paths })}</p>}
    </section>
  );
}
