// A picture of the widget that follows the form. The real chat shows only what is saved, and would start a conversation.

import { ALargeSmall, Headset, Languages, MessageCircle, MessagesSquare, Paperclip, SendHorizontal, X } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useLoad } from "../../../lib/hooks";
import { type Language, language } from "../../../lib/language";
import { visible, visibleName } from "../../../lib/text";
import { Button } from "../../../ui/button";
import { getAt, textOf, textsOf } from "../json";
import { t } from "../messages";
import { logoOf, readFace } from "./logo";
import { FIRST_COLOR, inkOn, type Look } from "./snippet";
import "./preview.css";

function Logo({ address }: { address?: string }): VNode {
  const [broken, setBroken] = useState<string>();
  if (address && address !== broken) return <img class="widget-logo" src={address} alt="" onError={() => setBroken(address)} />;
  return <span class="widget-logo"><MessagesSquare size={20} aria-hidden /></span>;
}

export function Preview({ face, logo, look }: { face: unknown; logo?: string; look: Look }): VNode {
  const [chosen, choose] = useState<Language>();
  const offered = textsOf(getAt(face, "/languages"));
  const wanted = chosen ?? look.lang ?? language.value;
  const shown = (offered.length === 0 || offered.includes(wanted) ? wanted : offered[0]) === "zh" ? "zh" : "en";
  const own = (key: string): string | undefined => textOf(getAt(face, `/${key}/${shown}`) ?? getAt(face, `/${key}/en`));
  const sample = (key: string): string => t(`sample-${key}-${shown}`);
  const [color = FIRST_COLOR, theme, position] = ["/color", "/theme", "/position"].map((at) => textOf(getAt(face, at)));
  const asked = (["name", "email"] as const).filter((key) => look[key]);
  return (
    <aside class="widget-preview" id="preview" aria-label={t("preview")}>
      <div class="row">
        <h2 class="grow">{t("preview")}</h2>
        {offered.length !== 1 && (["en", "zh"] as const).map((one) => (
          <Button small kind="quiet" key={one} data-preview={one} aria-pressed={one === shown} onClick={() => choose(one)}>{t(`option-${one}`)}</Button>
        ))}
      </div>
      <div class="widget-stage" lang={shown} data-side={position} style={{ "--brand": color, "--on-brand": inkOn(color) }}>
        <div class="widget-window" data-palette={theme}>
          <div class="widget-head">
            <div class="widget-title">
              <Logo address={logo} />
              <div class="grow">
                <strong><bdi>{visibleName([own("display"), own("title") ?? sample("title")].filter(Boolean).join(" · "))}</bdi></strong>
                <span class="widget-online">{sample("online")}</span>
              </div>
              <X size={22} aria-hidden />
            </div>
            <div class="widget-tools">
              {getAt(face, "/elder_mode") !== false && <span><ALargeSmall size={14} aria-hidden />{sample("elder")}</span>}
              {offered.length !== 1 && <span><Languages size={14} aria-hidden />{sample("language")}</span>}
            </div>
          </div>
          <div class="widget-body">
            {asked.length === 0 && <span class="widget-icon"><Headset size={26} aria-hidden /></span>}
            <p class="widget-greeting" dir="auto">{visible(own("greeting") ?? sample("greeting"))}</p>
            <p class="hint">{sample("welcome")}</p>
          </div>
          {asked.length === 0 ? (
            <div class="widget-field"><span class="grow">{sample("message")}</span><Paperclip size={18} aria-hidden /><span class="widget-send"><SendHorizontal size={16} aria-hidden /></span></div>
          ) : (
            <div class="widget-form">
              {asked.map((key) => <p key={key}>{sample(key)}<span class="widget-input" /></p>)}
              <span class="widget-start">{sample("start")}</span>
            </div>
          )}
        </div>
        <span class="widget-launcher"><MessageCircle size={24} aria-hidden /></span>
      </div>
    </aside>
  );
}

/** A saved inbox as visitors get it, which needs no permission. */
export function SavedPreview({ inbox, look }: { inbox: string; look: Look }): VNode {
  const { data } = useLoad(() => readFace(inbox), [inbox]);
  const display = getAt(data, "/name/en") === inbox ? undefined : data?.name;
  return <Preview face={{ ...data, display }} logo={logoOf(data)} look={look} />;
}
