// The adjustments that were applied, and undoing them.

import { Undo2 } from "lucide-preact";
import type { VNode } from "preact";
import { zone as browserZone } from "../../lib/format";
import { useAction } from "../../lib/hooks";
import { visible, visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Badge, toast } from "../../ui/feedback";
import { Card } from "../../ui/layout";
import { api, path, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { dayTime } from "../time";
import { t } from "./messages";

interface AppliedProps {
  applied: Schemas["WorkforceApplied"][];
  zone?: string;
  onChange(): Promise<void>;
}

export function AppliedList({ applied, zone = browserZone, onChange }: AppliedProps): VNode {
  const { busy, error, run } = useAction();
  async function undo(id: number): Promise<void> {
    await api.post(path`day/applied/${id}/undo`).finally(onChange);
    toast(t("day-undone"));
  }
  return (
    <Card id="day-applied" title={t("day-applied")} lead={t("day-applied-lead")}>
      <Failure error={error} />
      <ul class="day-list day-applied">
        {applied.map((one) => (
          <li key={one.id} data-kind={one.kind}>
            <div class="row">
              <strong>{t(`day-kind-${one.kind}`)}</strong>
              <span class="hint grow">{dayTime(one.at_ms, zone)} · {visibleName(one.by)}</span>
              {one.is_undone && <Badge>{t("day-undone")}</Badge>}
              {one.may_undo && <Button small data-action="undo" icon={Undo2} disabled={busy} onClick={() => run(() => undo(one.id))}>{t("day-undo")}</Button>}
            </div>
            <ul class="day-list hint">{one.lines.map((line) => <li>{visible(line)}</li>)}</ul>
          </li>
        ))}
      </ul>
    </Card>
  );
}
