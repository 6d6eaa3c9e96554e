// Guided forms as a kind of resource: templates, upload and download, and what saving checks and adds to the policy.

import { ClipboardList, Download, PackageOpen, Stethoscope } from "lucide-preact";
import type { VNode } from "preact";
import { download } from "../../lib/download";
import { useLoad } from "../../lib/hooks";
import { hrefOf, route } from "../../lib/route";
import { Button } from "../../ui/button";
import { Loading, Notice, Problem } from "../../ui/feedback";
import { Advanced, Refusal } from "../form";
import { changePolicy } from "../resources/api";
import { type Form, useForm } from "../resources/context";
import { type Draft, draftOf, type FileBody } from "../resources/draft";
import { FileChip, Picker } from "../resources/files";
import { toToml } from "../resources/json";
import type { Listing } from "../resources/list";
import { editedOf, fileOf, previewForm, readTemplate, useDefinition } from "./api";
import { classesToAdd, type Definition, fitted } from "./definition";
import { Sections } from "./editor";
import { t } from "./messages";
import { Preview } from "./preview";
import "./forms.css";

const FILE_BYTES_MAX = 64 << 10;
const TEMPLATES = [{ id: "form-triage", name: "triage", icon: Stethoscope }, { id: "form-return", name: "return", icon: PackageOpen }];

const ownZone = (): string => Intl.DateTimeFormat().resolvedOptions().timeZone;

function Fields(): VNode {
  const form = useForm();
  const [{ definition, error }, file] = [useDefinition(form), fileOf(form)];
  const set = (to: Definition): void => form.change((draft) => ({ ...draft, documents: { [file]: to } }));
  const template = form.saved ? undefined : TEMPLATES.find(({ id }) => route.peek().parts.includes(id));
  const copying = useLoad(async () => template && !editedOf(form) && set(fitted(await readTemplate(template.name), form.policy, ownZone())), []);
  const upload = (draft: Draft, _: string, body: FileBody): Draft => ({ ...draft, documents: {}, files: { [file]: body } });
  if (form.draft.files[file]) {
    const undo = (): void => form.change((draft) => ({ ...draft, files: {}, documents: form.saved ? {} : { [file]: {} } }));
    return <Notice tone="accent" id="uploaded">{t("uploaded")} <FileChip name={file} remove={undo} /></Notice>;
  }
  const [failure, isReady] = [error ?? copying.error, !template || !!editedOf(form)];
  return (
    <>
      {!form.resources.some(({ kind }) => kind === "ai") && <Notice>{t("needs-ai")} <a href={hrefOf(["settings", "ai"])}>{t("add-ai")}</a></Notice>}
      {template && <Notice tone="accent">{t(`template-${template.name}`)}</Notice>}
      {classesToAdd(editedOf(form) ?? {}, form.policy).map(({ name, minutes }) => <Notice tone="plain" key={name}>{t("adds-class", { name, minutes })}</Notice>)}
      <Problem error={failure} />
      {definition && isReady ? <fieldset class="form-plain stack" disabled={form.disabled}><Sections value={definition} set={set} /></fieldset> : !failure && <Loading />}
      <Advanced id="form-file" title={t("as-file")} lead={t("as-file-hint")}>
        <div class="row">
          {definition && <Button small id="download" icon={Download} onClick={() => download(new Blob([toToml(definition)]), `${form.name}.toml`)}>{t("download-form")}</Button>}
          <Picker id="form" accept=".toml" bytesMax={FILE_BYTES_MAX} label={t("upload-form")} take={upload} />
        </div>
      </Advanced>
    </>
  );
}

/** Checks first, so that each fault shows at its field and a refused form leaves the policy alone. */
async function beforeSave(form: Form): Promise<undefined> {
  const edited = editedOf(form);
  if (!edited) return;
  const errors = (await previewForm(form, { text: toToml(edited) })).findings.filter(({ error }) => error);
  if (errors.length > 0) throw new Refusal(() => t("not-accepted"), errors);
  await changePolicy((policy) => classesToAdd(edited, policy).map(({ name, minutes }) => ({ path: "/class/-", value: { name, head_start: `${minutes}min` } })));
}

function blank(): Draft {
  const definition: Definition = { time_zone: ownZone(), question: [{ id: "question", type: "text" }], rule: [{}] };
  return draftOf({ file: "form.toml" }, { "form.toml": definition });
}

export const guidedForms: Listing = {
  id: "forms",
  icon: ClipboardList,
  // The page reads the policy again only for a kind that has `afterSave`.
  kinds: { form: { Fields, Aside: Preview, beforeSave, afterSave: () => Promise.resolve() } },
  variants: [
    { id: "form", kind: "form", icon: ClipboardList, name: "form", start: blank },
    ...TEMPLATES.map((template) => ({ ...template, kind: "form", start: () => draftOf({ file: "form.toml" }) })),
  ],
};
