// A link or key that the server shows only once.

import { X } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { IconButton } from "../../ui/button";
import { Copy } from "../form";
import { t } from "./messages";
import "./list.css";

interface SecretProps {
  id: string;
  label: string;
  text: string;
  hint: string;
  dismiss(): void;
  children?: ComponentChildren;
  [data: `data-${string}`]: string;
}

export function Secret({ id, label, text, hint, dismiss, children, ...data }: SecretProps): VNode {
  const card = useRef<HTMLElement>(null);
  useEffect(() => card.current?.querySelector<HTMLElement>(`#${id}-copy`)?.focus(), [text]);
  return (
    <section class="card stack entry-secret" ref={card} {...data}>
      {children}
      <Copy id={id} label={label} text={text} rows={2} />
      <div class="row"><p class="hint grow">{hint}</p><IconButton small icon={X} label={t("close")} onClick={dismiss} /></div>
    </section>
  );
}
