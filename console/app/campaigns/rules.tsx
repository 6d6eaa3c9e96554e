// Who may be contacted, when and how often. A rule shows the preset's value until the reader changes it.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../api/client";
import { Advanced, binder, CheckField, HoursField, LinesField, NumberField, type Option, plain, Section, SelectField, TextField } from "../settings/form";
import type { Table } from "../settings/resources/json";
import { DAYS, rangesOf, weekOf } from "../settings/routing/week";
import { AddPart, Part } from "../settings/team/list";
import { Button } from "../ui/button";
import { Notice } from "../ui/feedback";
import { type Bind, coded, Group, Pairs, SecondsField } from "./fields";
import { t } from "./messages";

const RETRIED_CALLS = ["busy", "no_answer", "machine", "abandoned", "rejected", "failed", "lost", "skipped"];
const RETRIED_MESSAGES = ["failed", "lost"];
const LIMITS_MAX = 4;

/** `mode` is undefined for messages. */
export function Rules({ bind, presets, mode, dispositions }: { bind: Bind; presets: Record<string, Table>; mode?: string; dispositions: Option[] }): VNode {
  const [resets, setResets] = useState(0);
  const [all, preset] = [bind<Table>("/rules"), bind("/rules/preset")];
  const usual = presets[preset.value ?? "default"] ?? {};
  const own = Object.keys(all.value ?? {}).filter((key) => key !== "preset");
  function rule<T>(key: string) {
    const field = bind<T>(`/rules/${key}`);
    return { ...field, value: (field.value ?? usual[key]) as T };
  }
  const number = (key: string, min: number, max: number, fraction = false): VNode =>
    <NumberField {...{ min, max, fraction }} placeholder={String(usual[key])} {...bind(`/rules/${key}`)} />;
  function reset(): void {
    all.set({ preset: preset.value });
    setResets(resets + 1);
  }
  const [hours, holidays] = [rule<Record<string, string>>("hours"), rule<string[]>("holidays")];
  const [retries, limits] = [rule<Record<string, number>>("retry_after_s"), rule<Partial<Schemas["CampaignAddressLimit"]>[]>("address_limits")];
  const [week, bindRetry] = [weekOf(hours.value), binder(retries.value, retries.set, "retry-")];
  return (
    <>
      <Section title={t("rules")} lead={t("rules-lead")}>
        <div class="fields"><SelectField options={[["", t("preset-none")], ...coded("preset", Object.keys(presets).filter((name) => name !== "default"))]} {...preset} /></div>
        <CheckField {...rule("consent_required")} />
        <SelectField {...bind<string>("/register")} options={[["", t("register-applies")], ...coded("register", ["unless_consent", "exempt"])]} />
        <div class="fields">
          {number("attempts_max", 1, 20)}
          {number("attempts_per_day", 1, 20)}
          {mode && number("ring_s", 1, 120)}
          {mode === "predictive" && number("abandon_cap_percent", 0, 10, true)}
        </div>
        <Group {...hours}>
          <div class="hours-week">
            {DAYS.map((day, at) => <HoursField label={t(`day-${day}`)} name={day} placeholder={t("never")} value={week[at]} set={(to) => hours.set(rangesOf(week.with(at, to)))} />)}
          </div>
          <div><Button small id="copy-monday" onClick={() => hours.set(rangesOf(week.map(() => week[0])))}>{t("copy-monday")}</Button></div>
        </Group>
        <div class="fields">
          <LinesField {...holidays} wide={false} tidy={plain} set={(days) => holidays.set(days ?? [])} />
          <TextField list="zones" placeholder={String(usual.zone ?? "")} {...bind("/rules/zone")} />
        </div>
        <datalist id="zones">{Intl.supportedValuesOf("timeZone").map((one) => <option value={one} />)}</datalist>
        {preset.value && own.length > 0 && (
          <Notice id="own-rules">
            {t("own-rules", { rules: own.map((key) => bind(`/rules/${key}`).label).join(" · ") })} <Button small id="reset-rules" onClick={reset}>{t("reset-rules")}</Button>
          </Notice>
        )}
      </Section>
      <Advanced key={resets} id="retries" title={t("retries")}>
        <Group {...retries}>
          <div class="fields">
            {(mode ? RETRIED_CALLS : RETRIED_MESSAGES).map((result) => <SecondsField key={result} label={t(`result-${result}`)} placeholder={t("never")} {...bindRetry(result)} />)}
          </div>
        </Group>
        {mode && <Pairs<number> keyLabel={t("disposition")} keys={dispositions} {...rule("retry_dispositions_s")}>{(field) => <SecondsField label={t("field-delay_s")} {...field} />}</Pairs>}
        <Group {...limits}>
          {limits.value.map((limit, at) => {
            const bindLimit = binder(limit, (to) => limits.set(limits.value.with(at, to)), `limit-${at}-`);
            return (
              <Part label={`${limits.label} ${at + 1}`} remove={() => limits.set(limits.value.toSpliced(at, 1))}>
                <NumberField required label={t("attempts")} min={1} max={100} {...bindLimit("attempts")} />
                <NumberField required label={t("within-days")} min={1} max={31} {...bindLimit("days")} />
              </Part>
            );
          })}
          {limits.value.length < LIMITS_MAX && <AddPart id="add-limit" label={t("add")} add={() => limits.set([...limits.value, {}])} />}
        </Group>
        <div class="fields">
          {number("attempts_per_minute", 1, 60_000)}
          {mode && number("agent_only_after_abandoned_h", 0, 744)}
        </div>
        <Pairs<string[]> keyLabel={t("prefix")} {...rule("zones")}>{(field) => <LinesField rows={2} wide={false} label={t("column-zone")} hint={t("one-per-line")} {...field} />}</Pairs>
      </Advanced>
    </>
  );
}
