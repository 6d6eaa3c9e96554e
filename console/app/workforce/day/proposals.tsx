// Ways to close today's gaps, each with its simulated effect, and the dialog that applies one.

import { Lightbulb } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type Metric, percent, seconds } from "../../lib/format";
import { useAction, useLoad } from "../../lib/hooks";
import { language } from "../../lib/language";
import { visible } from "../../lib/text";
import { Button } from "../../ui/button";
import { Badge, Loading, Notice, toast } from "../../ui/feedback";
import { Card, Field } from "../../ui/layout";
import { queueName, useCatalog } from "../../ui/names";
import { Dialog } from "../../ui/overlay";
import { api, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { IntervalChart } from "../interval-chart";
import { type Job, JobProgress, useJob } from "../job";
import { hours } from "../time";
import { harms } from "./harms";
import { t } from "./messages";

type Proposal = Schemas["WorkforceProposal"];

interface Shared {
  today: Schemas["WorkforceOutlook"];
  assumptions: Schemas["WorkforceAssumptions"];
  /** The day has changed. */
  onChange(): Promise<void>;
}

const LINES_SHOWN = 3;
/** Several boxes ticked in a row make one simulation. */
const SETTLE_MS = 400;

function Effect({ proposal: { before, after, paid_hours } }: { proposal: Proposal }): VNode {
  function row(label: string, key: "service_level" | "abandonment" | "wait_s", text: (value: Metric) => string, isMoreBetter = false): VNode | false {
    const [old, changed] = [before.total[key], after.total[key]];
    const tone = text(old) === text(changed) ? undefined : (changed ?? 0) > (old ?? 0) === isMoreBetter ? "good" : "bad";
    return !!(old || changed || isMoreBetter) && <><dt>{label}</dt><dd data-figure={key}>{text(old)} → <strong class={tone}>{text(changed)}</strong></dd></>;
  }
  return (
    <dl class="day-effect">
      {row(t("day-service-level"), "service_level", percent, true)}
      {row(t("day-abandonment"), "abandonment", percent)}
      {row(t("day-wait"), "wait_s", seconds)}
      {paid_hours > 0 && <><dt>{t("day-paid")}</dt><dd>+{hours(paid_hours)}</dd></>}
    </dl>
  );
}

function Harms({ proposal: { before, after } }: { proposal: Proposal }): VNode | null {
  const catalog = useCatalog();
  const lines = harms(before.queues, after.queues).map(({ queue, metric, ...values }) => {
    const text = metric === "wait_s" ? seconds : percent;
    return <li data-harmed={queue}>{t(`day-harm-${metric}`, { queue: queueName(catalog, queue), before: text(values.before), after: text(values.after) })}</li>;
  });
  return lines.length > 0 ? <Notice><strong>{t("day-harms")}</strong><ul class="day-list">{lines}</ul></Notice> : null;
}

function Review({ proposal, today, assumptions, onChange, onClose }: Shared & { proposal: Proposal; onClose(): void }): VNode {
  const [ticked, setTicked] = useState(proposal.lines.map(() => true));
  const [settled, setSettled] = useState(ticked);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(ticked), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [ticked]);
  const chosen = { stamp: proposal.stamp, adjustments: proposal.adjustments.filter((_, at) => settled[at]) };
  const loaded = useLoad(() => (chosen.adjustments.length ? api.post<Proposal>("day/effect", { ...chosen, assumptions }) : undefined), [settled]);
  const effect = settled === ticked ? loaded.data : undefined;
  const { busy, error, run } = useAction();
  async function apply(): Promise<void> {
    await api.post("day/applied", chosen).finally(onChange);
    toast(t("day-applied-toast"), "good");
    onClose();
  }
  const intervals = effect?.before.intervals ?? [];
  const shown = intervals.map((interval) => interval.service.offered > 0).lastIndexOf(true) + 1;
  const levels = (of: Proposal["before"]): (number | null)[] => of.intervals.slice(0, shown).map((interval) => interval.service.service_level ?? null);
  return (
    <Dialog id="day-review" wide title={t(`day-kind-${proposal.kind}`)} onClose={onClose}>
      <p class="hint">{t(`day-about-${proposal.kind}`)}</p>
      <div class="stack day-choices">
        {proposal.lines.map((line, at) => (
          <Field label={visible(line)}>
            <input type="checkbox" checked={ticked[at]} onChange={() => setTicked(ticked.map((one, other) => (other === at ? !one : one)))} />
          </Field>
        ))}
      </div>
      {!effect && !loaded.error && ticked.includes(true) && <Loading />}
      {effect && (
        <>
          {effect.warnings.length > 0 && <Notice><strong>{t("day-warnings")}</strong><ul class="day-list">{effect.warnings.map((one) => <li>{visible(one)}</li>)}</ul></Notice>}
          <Effect proposal={effect} />
          <Harms proposal={effect} />
          <IntervalChart
            label={t("day-level-ahead")}
            zone={today.zone}
            unit="share"
            level={{ y: today.target, label: t("day-target") }}
            x={intervals.slice(0, shown).map((interval) => interval.start_ms)}
            series={[
              { label: t("day-as-is"), color: "--soft", kind: "line", dashed: true, values: levels(effect.before) },
              { label: t("day-adjusted"), color: "--series-1", kind: "line", values: levels(effect.after) },
            ]}
          />
        </>
      )}
      {!proposal.may_apply && <Notice>{t("day-needs-permission")}</Notice>}
      <Failure error={error ?? loaded.error} />
      <div class="row actions">
        <Button onClick={onClose}>{t("cancel")}</Button>
        <Button id="day-apply" kind="primary" disabled={busy || !effect?.may_apply} onClick={() => run(apply)}>{t("day-apply")}</Button>
      </div>
    </Dialog>
  );
}

/** The card of gaps, which are its children. Proposals for an earlier state of the day are not shown. */
export function Proposals({ children, ...shared }: Shared & { children: ComponentChildren }): VNode {
  const { today, assumptions } = shared;
  const job = useJob<{ proposals: Proposal[] }>(`day.${today.stamp}.${assumptions.percent}.${assumptions.without_missing}.${language.value}`);
  const [reviewed, setReviewed] = useState<Proposal>();
  const proposals = job.result?.proposals;
  const find = (): Promise<void> => job.start(() => api.post<Job>("day/proposals", assumptions));
  const button = <Button id="day-propose" kind={today.gaps.length ? "primary" : "plain"} icon={Lightbulb} disabled={job.isRunning} onClick={find}>{t("day-propose")}</Button>;
  return (
    <Card title={t("day-gaps")} lead={t("day-gaps-lead")} actions={button}>
      {children}
      <JobProgress job={job} label={t("day-proposing")} />
      {proposals?.length === 0 && <p class="hint" id="day-no-proposal" role="status">{t("day-no-proposal")}</p>}
      {!!proposals?.length && (
        <div class="day-proposals" id="day-proposals">
          {proposals.map((proposal) => (
            <article class="stack day-proposal" data-kind={proposal.kind}>
              <header class="row">
                <h3 class="grow">{t(`day-kind-${proposal.kind}`)}</h3>
                {proposal.warnings.length > 0 && <Badge tone="warn">{t("day-warned", { n: proposal.warnings.length })}</Badge>}
              </header>
              <Effect proposal={proposal} />
              <Harms proposal={proposal} />
              <ul class="day-list hint">
                {proposal.lines.slice(0, LINES_SHOWN).map((line) => <li>{visible(line)}</li>)}
                {proposal.lines.length > LINES_SHOWN && <li>{t("day-more", { n: proposal.lines.length - LINES_SHOWN })}</li>}
              </ul>
              <Button data-action="review" onClick={() => setReviewed(proposal)}>{t("day-review")}</Button>
            </article>
          ))}
        </div>
      )}
      {reviewed && <Review {...shared} proposal={reviewed} onClose={() => setReviewed(undefined)} />}
    </Card>
  );
}
