// A picture of the widget that follows the form. The pages may not frame the real chat, and it shows only what is saved.

import { MessageCircle, MessagesSquare, Paperclip, SendHorizontal, X } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { type Language, language } from "../../../lib/language";
import { visible, visibleName } from "../../../lib/text";
import { Button } from "../../../ui/button";
import { getAt, textOf, textsOf } from "../json";
import { t } from "../messages";
import { FIRST_COLOR, inkOn, type Look } from "./snippet";
import "./preview.css";

export function Preview({ face, look }: { face: unknown; look: Look }): VNode {
  const [chosen, choose] = useState<Language>();
  const offered = textsOf(getAt(face, "/languages"));
  const wanted = chosen ?? look.lang ?? language.value;
  const shown = (offered.length === 0 || offered.includes(wanted) ? wanted : offered[0]) === "zh" ? "zh" : "en";
  const own = (key: string): string | undefined => textOf(getAt(face, `/${key}/${shown}`) ?? getAt(face, `/${key}/en`));
  const sample = (key: string): string => t(`sample-${key}-${shown}`);
  const color = look.color ?? FIRST_COLOR;
  const asked = (["name", "email"] as const).filter((key) => look[key]);
  return (
    <aside class="widget-preview" id="preview" aria-label={t("preview")}>
      <div class="row">
        <h2 class="grow">{t("preview")}</h2>
        {offered.length !== 1 && (["en", "zh"] as const).map((one) => (
          <Button small kind="quiet" key={one} data-preview={one} aria-pressed={one === shown} onClick={() => choose(one)}>{t(`option-${one}`)}</Button>
        ))}
      </div>
      <div class="widget-stage" lang={shown} data-look={look.theme} data-side={look.position} style={{ "--brand": color, "--on-brand": inkOn(color) }}>
        <div class="widget-window">
          <div class="widget-head">
            <span class="widget-logo"><MessagesSquare size={18} aria-hidden /></span>
            <strong class="grow"><bdi>{visibleName([own("display"), own("title") ?? sample("title")].filter(Boolean).join(" · "))}</bdi></strong>
            <X size={18} aria-hidden />
          </div>
          <div class="widget-body">
            <p class="widget-bubble" dir="auto">{visible(own("greeting") ?? sample("greeting"))}</p>
            {asked.length === 0 ? <p class="widget-bubble widget-mine">{sample("question")}</p> : asked.map((key) => <p class="widget-input">{sample(key)}</p>)}
          </div>
          <div class="widget-foot"><span class="grow">{sample("message")}</span><Paperclip size={16} aria-hidden /><SendHorizontal size={16} aria-hidden /></div>
        </div>
        <span class="widget-launcher"><MessageCircle size={22} aria-hidden /></span>
      </div>
    </aside>
  );
}
