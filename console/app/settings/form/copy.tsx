// A text to copy. Without HTTPS there is no clipboard API, so the text is left selected.

import { Copy as CopyIcon } from "lucide-preact";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { isLoopback } from "../../lib/loopback";
import { Button } from "../../ui/button";
import { t } from "./messages";
import "./form.css";

export function Copy({ id, label, text, hint, rows = 3 }: { id: string; label: string; text: string; hint?: string; rows?: number }): VNode {
  const [last, setLast] = useState({ text: "", copied: false });
  const field = useRef<HTMLTextAreaElement>(null);
  async function copy(): Promise<void> {
    field.current?.select();
    const copied = await navigator.clipboard?.writeText(text).then(() => true, () => false);
    setLast({ text, copied: copied || document.execCommand("copy") });
  }
  return (
    <div class="field form-copy form-wide">
      <label for={id}>{label}</label>
      <div class="row">
        <textarea id={id} class="grow" rows={rows} readonly ref={field} value={text} />
        <Button id={`${id}-copy`} icon={CopyIcon} onClick={copy}>{t("copy")}</Button>
      </div>
      <small class="hint" role="status">{last.text === text ? t(last.copied ? "copy-done" : "copy-by-hand") : hint}</small>
      {isLoopback(text) && <p class="notice warn">{t("copy-loopback")}</p>}
    </div>
  );
}
