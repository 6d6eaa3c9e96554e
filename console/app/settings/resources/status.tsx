// A resource's health, and the result of its connection test.

import { CircleCheck, CircleX } from "lucide-preact";
import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { visible } from "../../lib/text";
import { Badge, Notice } from "../../ui/feedback";
import { Dialog } from "../../ui/overlay";
import { reasonText } from "../form/faults";
import type { Resource } from "./draft";
import { optional, t } from "./messages";

type Channel = Schemas["ChannelRow"];

/** The days until a line's recordings have no room, once the server warns of it. */
export function recordingDays(channel?: Channel): number | undefined {
  const days = /the room for recordings lasts about (\d+) more day/.exec(channel?.last_error?.message ?? "")?.[1];
  return days === undefined ? undefined : Number(days);
}

export function RecordingRoom({ channel }: { channel: Channel }): VNode | null {
  const days = recordingDays(channel);
  return days === undefined ? null : <Notice tone={days === 0 ? "bad" : "warn"}>{t("recording-room", { days })}</Notice>;
}

export function Health({ resource, channel }: { resource?: Resource; channel?: Channel }): VNode {
  if (resource?.error) return <Badge tone="bad">{t("health-stopped")}</Badge>;
  if (channel?.state === "failing") return <Badge tone="bad">{t("health-failing")}</Badge>;
  if (resource?.warnings.length || recordingDays(channel) !== undefined || channel?.peers?.some(({ kind, up }) => kind === "trunk" && !up)) return <Badge tone="warn">{t("health-warning")}</Badge>;
  if (channel?.state === "ok") return <Badge tone="good">{t("health-ok")}</Badge>;
  return <Badge>{t(resource ? "health-active" : "unmonitored")}</Badge>;
}

export function Warnings({ warnings }: { warnings: string[] }): VNode | null {
  return warnings.length > 0 ? <Notice id="warnings">{t("warnings")}{warnings.map((one) => <small lang="en">{visible(one)}</small>)}</Notice> : null;
}

export function TestResult({ result, onClose }: { result: Schemas["ResourceTest"]; onClose(): void }): VNode {
  return (
    <Dialog id="test-result" title={t(result.ok ? "test-passed" : "test-failed")} onClose={onClose}>
      <ul class="resource-steps">
        {result.steps.map(({ step, ok, detail }) => (
          <li data-ok={String(ok)}>
            {ok ? <CircleCheck size={18} role="img" aria-label={t("step-passed")} /> : <CircleX size={18} role="img" aria-label={t("step-failed")} />}
            <div><strong>{optional(`tried-${step}`) ?? visible(step)}</strong><p class="hint" lang="en">{reasonText(detail)}</p></div>
          </li>
        ))}
      </ul>
      <Warnings warnings={result.warnings} />
      <p class="hint">{t("test-saves-nothing")}</p>
    </Dialog>
  );
}
