// Asks how long the old secret of a token or a webhook stays valid beside a new one.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Confirm } from "../../ui/overlay";
import { SelectField } from "../form";
import { spoken } from "../routing/names";
import { t } from "./messages";

const OVERLAPS_S = [0, 3600, 86_400, 604_800];

export function Rotate({ title, rotate, close }: { title: string; rotate(overlapS: number): Promise<unknown>; close(): void }): VNode {
  const [overlap, setOverlap] = useState<string | undefined>("86400");
  const options = OVERLAPS_S.map((seconds) => [String(seconds), seconds ? t("after", { time: spoken(`${seconds}s`) }) : t("at-once-ends")] as const);
  return (
    <Confirm title={title} action={t("rotate")} onClose={close} onConfirm={() => rotate(Number(overlap))}>
      <SelectField label={t("old-secret-ends")} name="overlap" options={options} value={overlap} set={setOverlap} />
    </Confirm>
  );
}
