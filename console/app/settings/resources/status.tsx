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

export function Health({ resource, channel }: { resource?: Resource; channel?: Schemas["ChannelRow"] }): VNode {
  if (resource?.error) return <Badge tone="bad">{t("health-stopped")}</Badge>;
  if (channel?.state === "failing") return <Badge tone="bad">{t("health-failing")}</Badge>;
  if (resource?.warnings.length || channel?.peers?.some(({ kind, up }) => kind === "trunk" && !up)) return <Badge tone="warn">{t("health-warning")}</Badge>;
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
