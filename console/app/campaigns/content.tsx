// What a campaign's calls say and what its messages contain.

import type { VNode } from "preact";
import { may } from "../api/session";
import { hrefOf } from "../lib/route";
import { type FieldProps, Section, SelectField, TextField } from "../settings/form";
import { type Bind, coded, named, Pairs } from "./fields";
import { t } from "./messages";

const KEYS = named([..."1234567890*"]);
export const AGENT_MODES = ["preview", "progressive", "predictive"];

/** One of the line's recordings, or a text for its speech service. */
function AudioField({ value, set, recordings, rows, ...field }: FieldProps<{ text?: string; recording?: string }> & { recordings?: string[]; rows?: number }): VNode {
  const recording = value?.recording;
  return (
    <div class="fields">
      {(!!recordings?.length || recording) && (
        <SelectField
          label={t("audio-source", { label: field.label })} name={`${field.name}-recording`} pointer={recording && field.pointer}
          options={[["", t("audio-text")], ...named(recordings)]} value={recording} set={(to) => set(to ? { recording: to } : undefined)}
        />
      )}
      {!recording && <TextField {...field} rows={rows} bytes={2_000} value={value?.text} set={(text) => set(text ? { text } : undefined)} />}
    </div>
  );
}

export function CallContent({ bind, mode, recordings, forms }: { bind: Bind; mode: string; recordings?: string[]; forms: string[] }): VNode {
  const hasAgent = AGENT_MODES.includes(mode);
  return (
    <Section title={t("call")} lead={t("placeholders")}>
      {(hasAgent || bind("/queue").value) && <TextField rows={4} {...bind("/script")} />}
      <AudioField recordings={recordings} {...bind("/call/caller")} />
      {!hasAgent && <AudioField rows={3} required={mode !== "ai"} recordings={recordings} {...bind("/call/message", mode === "ai" ? "opening" : "message")} />}
      {mode === "ai" && (
        <>
          <div class="fields"><SelectField required options={[["", t("choose")], ...named(forms)]} {...bind("/call/form")} /></div>
          {may("read_webhooks") && <p><a href={hrefOf(["settings", "forms"])} target="_blank" rel="opener">{t("edit-forms")}</a></p>}
        </>
      )}
      <div class="fields">
        <TextField type="tel" placeholder={t("as-line")} {...bind("/call/number")} />
        <SelectField options={[["", t("as-line")], ...coded("language", ["en", "zh"])]} {...bind("/call/language")} />
        <SelectField options={KEYS} {...bind("/call/opt_out_key")} />
        {!hasAgent && <SelectField options={KEYS} {...bind("/call/person_key")} />}
        {mode !== "preview" && <SelectField options={coded("machine", ["hang_up", "leave_message", "connect"])} {...bind("/call/on_machine")} />}
      </div>
      {bind("/call/on_machine").value === "leave_message" && <AudioField rows={3} recordings={recordings} {...bind("/call/machine_message")} />}
    </Section>
  );
}

export function MessageContent({ bind, channel }: { bind: Bind; channel: string }): VNode {
  const hasTemplate = channel === "whatsapp" || channel === "wechat";
  return (
    <Section title={t("field-message")} lead={t("placeholders")}>
      {channel === "email" && <TextField required {...bind("/message/subject")} />}
      {hasTemplate && (
        <>
          <div class="fields">
            <TextField required {...bind("/message/template", `template-${channel}`)} />
            {channel === "whatsapp" ? <TextField required placeholder="en_US" {...bind("/message/language")} /> : <TextField {...bind("/message/link")} />}
          </div>
          <Pairs<string> key={channel} keyLabel={t("field-name")} {...bind("/message/parameters")} hint={t(`parameters-${channel}`)}>
            {(field) => <TextField label={t("value")} {...field} />}
          </Pairs>
        </>
      )}
      <TextField rows={channel === "email" ? 10 : 4} required={!hasTemplate} {...bind("/message/text", hasTemplate ? "wording" : `text-${channel}`)} />
    </Section>
  );
}
