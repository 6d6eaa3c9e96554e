// A tool: its back end, what the customer is asked and told, and the rules of a write.

import { Wrench } from "lucide-preact";
import type { VNode } from "preact";
import { countApprovals } from "../../../approvals/waiting";
import { language } from "../../../lib/language";
import { type Option, plain } from "../../form";
import { useForm } from "../context";
import { Part, Rows, Switched } from "../groups";
import { getAt, listOf, textOf } from "../json";
import type { Listing } from "../list";
import { optional, t } from "../messages";
import { Setting } from "../setting";

const TYPES = ["code", "text", "integer", "date", "boolean", "choice"];

const BothLanguages = ({ at, label, rows }: { at: string; label: string; rows?: number }): VNode => (
  <>
    {["en", "zh"].map((one) => (
      <Setting key={one} at={`${at}/${one}`} required rows={rows} wide={false} text={{ label: t(`tool-in-${one}`, { label: t(label) }), hint: one === "en" ? optional(`${label}-hint`) : undefined }} />
    ))}
  </>
);

function Argument({ at }: { at: string }): VNode {
  const form = useForm();
  const hasOptions = form.get(`${at}/type`) === "choice" || listOf(form.get(`${at}/option`)).length > 0;
  form.shown.add(`${at}/option`);
  return (
    <>
      <Setting at={`${at}/name`} label="tool-argument-name" required tidy={plain} />
      <Setting at={`${at}/type`} label="tool-type" required options={TYPES.map((type): Option => [type, t(`tool-type-${type}`)])} />
      <BothLanguages at={`${at}/question`} label="tool-question" />
      {hasOptions && (
        <Rows at={`${at}/option`} title={(number) => t("tool-option", { number })} addLabel={t("tool-option-add")}>
          {(option) => <><BothLanguages at={`${option}/label`} label="tool-option-label" /><Setting at={`${option}/value`} label="tool-option-value" required /></>}
        </Rows>
      )}
    </>
  );
}

const Write = (): VNode => (
  <Switched at="/write" label="tool-write">
    <BothLanguages at="/write/confirm" label="tool-confirm" rows={2} />
    <Setting at="/write/quote" label="tool-quote" tidy={plain} />
    <Setting at="/write/once_per" label="tool-once" tidy={plain} />
    <Setting at="/write/confirm_s" label="tool-confirm-time" />
    <Setting at="/write/approval_s" label="tool-approval-time" />
    <Setting at="/write/repeatable" label="tool-repeatable" wide />
    <Setting at="/write/deduplicates" label="tool-deduplicates" wide />
    <Setting at="/write/needs_approval" label="tool-needs-approval" wide />
    <Switched at="/write/amount" label="tool-amount">
      <Setting at="/write/amount/field" label="tool-amount-field" required tidy={plain} placeholder="total_cents" />
      <Setting at="/write/amount/currency" label="tool-currency" required tidy={(typed) => plain(typed).toUpperCase()} placeholder="USD" />
      <Setting at="/write/amount/decimals" label="tool-decimals" />
      <Setting at="/write/amount/call_limit" label="tool-call-limit" required />
      <Setting at="/write/amount/customer_day_limit" label="tool-customer-limit" />
      <Setting at="/write/amount/tenant_day_limit" label="tool-tenant-limit" />
    </Switched>
  </Switched>
);

const Fields = (): VNode => (
  <>
    <Part id="tool-about">
      <BothLanguages at="/title" label="tool-title" />
      <Setting at="/description" label="tool-description" rows={2} />
      <Setting at="/public" label="tool-public" wide />
    </Part>
    <Part id="tool-back-end">
      <Setting at="/url" label="tool-url" required tidy={plain} placeholder="https://shop.example/tools/order_status" />
      <Setting at="/mcp_tool" label="tool-mcp" tidy={plain} />
      <Setting at="/signing_key_file" label="tool-key" required generate={44} />
      <Setting at="/token_file" label="tool-token" />
      <Setting at="/timeout_s" label="tool-timeout" />
    </Part>
    <Part id="tool-arguments">
      <Rows at="/argument" title={(number) => t("tool-argument", { number })} addLabel={t("tool-argument-add")} first={{ type: "code" }}>{(at) => <Argument at={at} />}</Rows>
    </Part>
    <Part id="tool-result">
      <Setting at="/fields" label="tool-fields" wide tidy={plain} />
      <BothLanguages at="/reply" label="tool-reply" rows={2} />
    </Part>
    <Part id="tool-changes"><Write /></Part>
  </>
);

export const tools: Listing = {
  id: "tools",
  icon: Wrench,
  kinds: {
    tool: {
      Fields,
      afterSave: countApprovals,
      testable: () => true,
      summary: (settings) => [textOf(getAt(settings, `/title/${language.value}`)), t(settings.write ? "tool-writes" : "tool-reads")].join(" · "),
    },
  },
  variants: [{ id: "tool", kind: "tool", icon: Wrench, name: "order_status" }],
};
