// A phone's twelve keys.

import type { VNode } from "preact";
import { t } from "./messages";

export const KEYS = [..."123456789*0#"];

export function Keypad({ keys = KEYS, onKey }: { keys?: string[]; onKey(key: string): void }): VNode {
  return (
    <div class="keypad phone-keypad" role="group" aria-label={t("call-keypad")}>
      {keys.map((key) => <button type="button" key={key} data-key={key} onClick={() => onKey(key)}>{key}</button>)}
    </div>
  );
}
