// The lists that agents choose from: dispositions, and reasons for a pause or for declining an offer.

import { ListChecks } from "lucide-preact";
import type { VNode } from "preact";
import { language } from "../../lib/language";
import { hrefOf } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Tabs } from "../../ui/layout";
import { binder, type PageProps, TextField } from "../form";
import { Named } from "../team/list";
import { Elements, type FieldsProps, type ListKind } from "./elements";
import { t } from "./messages";
import { identifierOf, LabelFields, labelOf, type Labels } from "./names";

type Code = Labels & { code?: string };

const LISTS = ["dispositions", "pause-reasons", "decline-reasons"] as const;

function CodeFields({ draft, set, isNew }: FieldsProps<Code>): VNode {
  return (
    <section class="card fields">
      <LabelFields required value={draft} set={set} />
      <TextField
        label={t("code")} hint={t("code-hint")} bytes={64} disabled={!isNew} required={!identifierOf(draft)} placeholder={identifierOf(draft)}
        {...binder(draft, set, "", "")("code")}
      />
    </section>
  );
}

function codesOf(list: (typeof LISTS)[number]): ListKind<Code> {
  const other = language.value === "zh" ? "en" : "zh";
  return {
    list,
    icon: ListChecks,
    ordered: true,
    idOf: ({ code = "" }) => code,
    nameOf: (item) => labelOf(item),
    columns: () => [
      { label: t("name"), cell: (item) => <Named name={labelOf(item)} /> },
      { label: t(`label-${other}`), cell: (item) => <bdi>{visibleName(item[other])}</bdi> },
      { label: t("code"), cell: ({ code }) => <code>{visibleName(code)}</code> },
    ],
    draftOf: (item) => item ?? {},
    itemOf: (draft) => ({ ...draft, code: draft.code?.trim() || identifierOf(draft), en: draft.en ?? draft.zh }),
    Fields: CodeFields,
  };
}

export function Codes({ writable, parts: [wanted, ...parts] }: PageProps): VNode {
  const list = LISTS.find((one) => one === wanted) ?? LISTS[0];
  const tabs = <Tabs label={t("tab-codes")} current={list} tabs={LISTS.map((name) => ({ name, label: t(name), href: hrefOf(["settings", "codes", name]) }))} />;
  return <Elements key={list} kind={codesOf(list)} at={["codes", list]} tabs={tabs} writable={writable} parts={parts} />;
}
