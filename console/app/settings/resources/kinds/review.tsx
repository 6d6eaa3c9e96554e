// The rules of the live quality review.

import type { VNode } from "preact";
import { visibleName } from "../../../lib/text";
import { Advanced, binder, DurationField, LinesField, NumberField, type Option, SelectField, TextField } from "../../form";
import { type Kind, useForm } from "../context";
import { DocumentRows } from "../document";
import { FileField } from "../files";
import { Part } from "../groups";
import { freeName, type Table, textOf } from "../json";
import { t } from "../messages";

interface Pattern {
  by?: string;
  phrases?: string[];
  signals?: string[];
}

const PATTERNS = ["after", "before", "require", "forbid"] as const;
type Rule = { name?: string; about?: string; severity?: string; silence?: string; by?: string; messages?: number; within?: string } & { [Key in (typeof PATTERNS)[number]]?: Pattern };

/** Each shape is named by the keys that it has. */
const SHAPES = ["forbid", "require", "after-require", "after-forbid", "before-require", "silence"];
const shapeOf = (rule: Rule): string => (rule.silence === undefined ? PATTERNS.filter((key) => rule[key]).join("-") : "silence");
const options = (prefix: string, codes: string[]): Option[] => codes.map((code) => [code, t(`${prefix}-${code}`)]);

function reshaped({ name, about, severity, ...rule }: Rule, shape = "forbid"): Rule {
  if (shape === "silence") return { name, about, severity, silence: "3min", by: "agent" };
  const last = rule.require ?? rule.forbid ?? { by: "agent" };
  const parts = PATTERNS.filter((key) => shape.includes(key)).map((key) => [key, key === "after" || key === "before" ? (rule[key] ?? { by: "customer" }) : last]);
  return { name, about, severity, ...Object.fromEntries(parts) };
}

function RuleFields({ rule, set, index }: { rule: Rule; set(rule: Rule): void; index: number }): VNode {
  const [bind, shape] = [binder(rule, set, `rule-${index}-`), shapeOf(rule)];
  const sides = options("side", ["agent", "customer", "machine", "house", "anyone"]);
  function pattern(key: (typeof PATTERNS)[number]): VNode {
    const own = rule[key] ?? {};
    const bindOwn = binder(own, (to) => set({ ...rule, [key]: to }), `rule-${index}-${key}-`);
    return (
      <div class="fields form-wide" key={key}>
        <SelectField label={t(`rule-${key}`)} options={sides} {...bindOwn("by")} value={own.by ?? "anyone"} />
        <LinesField label={t("rule-phrases")} hint={t("rule-phrases-hint")} rows={2} wide={false} required={key === "forbid" && !own.signals} {...bindOwn("phrases")} />
        {own.signals && <LinesField label={t("rule-signals")} rows={2} wide={false} {...bindOwn("signals")} set={(signals) => set({ ...rule, [key]: { ...own, signals: signals ?? [] } })} />}
      </div>
    );
  }
  return (
    <>
      <TextField label={t("name")} required {...bind("name")} />
      <SelectField label={t("rule-severity")} options={options("severity", ["notice", "minor", "major", "critical"])} {...bind("severity")} />
      <SelectField label={t("rule-shape")} name={`rule-${index}-shape`} options={options("shape", SHAPES)} value={shape} set={(to) => set(reshaped(rule, to))} />
      <TextField label={t("rule-about")} wide {...bind("about")} />
      {PATTERNS.filter((key) => rule[key]).map(pattern)}
      {shape === "silence" && <SelectField label={t("rule-silent")} options={sides} {...bind("by")} />}
      {shape === "silence" && <DurationField label={t("rule-silence")} required {...bind("silence")} set={(silence) => set({ ...rule, silence: silence ?? "" })} />}
      {(shape === "require" || !!rule.after) && <NumberField label={t("rule-messages")} min={1} {...bind("messages")} />}
      {(shape === "require" || !!rule.after) && <DurationField label={t("rule-within")} {...bind("within")} />}
    </>
  );
}

function Fields(): VNode {
  const form = useForm();
  const named = textOf(form.get("/rules"));
  const file = named ?? "rules.toml";
  const first = (rows: Table[]): Table => ({ name: freeName("rule", rows.map((row) => String(row.name))), severity: "major", forbid: { by: "agent" } });
  const isEditable = !form.disabled && !form.draft.files[file];
  const upload = <FileField at="/rules" label={t("review-file")} hint={t("review-file-hint")} accept=".toml" />;
  return (
    <>
      <Part id="review-rules">
        {isEditable ? (
          <DocumentRows
            file={file} list="rule" addLabel={t("add-rule")} first={first} isUsed={!!named} changed={() => form.set("/rules", file)}
            title={(row, number) => visibleName(row.about ?? t("rule", { number }))}
          >
            {(row, set, index) => <RuleFields rule={row} set={set} index={index} />}
          </DocumentRows>
        ) : upload}
      </Part>
      {isEditable && <Advanced id="advanced">{upload}</Advanced>}
    </>
  );
}

export const review: Kind = { Fields };
