// The page of one resource: its state, its kind's fields, and saving, testing and deleting it.

import { useSignal } from "@preact/signals";
import { ArrowLeft, Copy, Lock, PlugZap, Trash2 } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, type Schemas } from "../../api/client";
import { staffGrant, tenant } from "../../api/session";
import { dateTime } from "../../lib/dates";
import { useAction, useLoad } from "../../lib/hooks";
import { hrefOf, navigate } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Loading, Notice, Problem, toast } from "../../ui/feedback";
import { Card, Page } from "../../ui/layout";
import { Confirm } from "../../ui/overlay";
import { Editor, plain, TextField } from "../form";
import { reasonText } from "../form/faults";
import { AdvancedSettings } from "./advanced";
import { deleteResource, editPolicy, listChannels, readSurroundings, type Surroundings, testResource } from "./api";
import { type Form, FormContext, type Kind, ShownContext, type Variant } from "./context";
import { type Draft, draftOf, requestOf, type Resource } from "./draft";
import { freeName, getAt, same, setAt } from "./json";
import { optional, t } from "./messages";
import { saveResource } from "./save";
import { Health, TestResult, Warnings } from "./status";

export interface ResourceProps {
  /** The page of Settings that it belongs to. */
  page: string;
  kind: string;
  definition: Kind;
  writable: boolean;
  /** The resource to edit. Without it, `variant` is created. */
  name?: string;
  variant?: Variant;
  /** A tenant has only one, so there is no list to return to. */
  single?: boolean;
}

const HEALTH_MS = 5_000;

/** Only the response to a write has all its warnings, and a new resource's page loads anew at its own address. */
let created: Resource | undefined;

function Loaded({ page, kind, definition, writable, variant, single, around, found }: ResourceProps & { around: Surroundings; found?: Resource }): VNode {
  const [state, setState] = useState(() => {
    const draft = found ? draftOf(found.settings) : (variant?.start?.(around) ?? draftOf({}));
    return { saved: found && found.etag === created?.etag ? created : found, draft, clean: draft, policy: around.policy, writes: 0 };
  });
  // A mailbox's name must differ from those of other tenants, which are not listed here.
  const stem = (variant?.name ?? kind) + (kind === "email" && tenant.peek() !== 1 ? `-team${tenant.peek()}` : "");
  const [firstName] = useState(() => found?.name ?? (single ? "default" : freeName(stem, around.resources.map((one) => one.name))));
  const [typedName, setName] = useState<string | undefined>(firstName);
  const [result, setResult] = useState<Schemas["ResourceTest"]>();
  const [deleting, setDeleting] = useState(false);
  // The message for what a save has done, until all its steps have succeeded.
  const [partial, setPartial] = useState<"partial-policy" | "partial-saved">();
  const shown = useSignal(new Map<object, string[]>());
  const testing = useAction();
  const { saved, draft, policy } = state;
  const name = plain(typedName ?? "");
  const channels = useLoad(() => (saved && !single ? listChannels() : []), [saved?.etag], single ? undefined : HEALTH_MS);
  const channel = channels.data?.find((one) => one.account === saved?.settings.account);
  const isInFile = saved?.source === "file";
  const isReserved = around.operatorOnly && typeof staffGrant.value?.me.tenant === "number";
  const disabled = !writable || isInFile || isReserved;
  const change = (edit: (draft: Draft) => Draft): void => setState((now) => ({ ...now, draft: edit(now.draft) }));
  const form: Form = {
    ...around, policy, kind, saved, draft, disabled, change, name: found?.name ?? name,
    dirty: !same(draft, state.clean) || typedName !== firstName,
    adopt: (newer) => setState((now) => (same(now.saved?.settings, newer.settings) ? { ...now, saved: newer } : now)),
    get: (pointer) => getAt(draft.settings, pointer),
    set: (pointer, value) => change((now) => ({ ...now, settings: setAt(now.settings, pointer, value) })),
  };

  async function save(): Promise<void> {
    await testing.run(async () => {});
    setPartial((before) => (before === "partial-policy" ? before : undefined));
    const hash = definition.beforeSave && (await editPolicy()).hash;
    const settings = { ...draft.settings, ...(await definition.beforeSave?.(form)) };
    if (hash && hash !== (await editPolicy()).hash) setPartial("partial-policy");
    const written = await saveResource({ ...form, draft: { ...draft, settings } }, (now, merged) => setState((before) => ({ ...before, saved: now, draft: merged })));
    const clean = draftOf(written.settings);
    setState((before) => ({ ...before, saved: written, draft: { ...clean, choices: draft.choices }, clean, writes: before.writes + 1 }));
    setPartial("partial-saved");
    await definition.afterSave?.(form);
    setPartial(undefined);
    if (!found && !single) {
      created = written;
      return navigate(hrefOf(["settings", page, kind, written.name]), "replace");
    }
    const active = definition.afterSave ? (await editPolicy()).document : policy;
    setState((before) => ({ ...before, policy: active, draft: { ...before.draft, choices: {} } }));
  }
  async function test(button: HTMLButtonElement): Promise<void> {
    if (button.form?.reportValidity()) setResult(await testResource(kind, form.name, disabled ? {} : requestOf(draft, around.schema, saved)));
  }
  async function remove(resource: Resource): Promise<void> {
    await deleteResource(resource);
    await definition.afterDelete?.(resource).catch(() => toast(t("routing-not-changed"), "warn"));
    toast(t("deleted"));
    if (!single) return navigate(hrefOf(["settings", page]), "replace");
    setState((before) => ({ ...before, saved: undefined, draft: draftOf({}), clean: draftOf({}), writes: before.writes + 1 }));
  }

  const title = single ? t(`page-${page}`) : found ? visibleName(found.name) : t(`variant-${variant?.id}`);
  const lead = single ? t(`page-${page}-hint`) : found ? visibleName(definition.summary?.(saved?.settings ?? {})) : optional(`variant-${variant?.id}-hint`);
  const actions = saved && (
    <>
      {!single && <Health resource={saved} channel={channel} />}
      {writable && kind === "inbox" && (
        <a class="button" id="duplicate" href={hrefOf(["settings", page, "new", kind], { from: saved.name })}>
          <Copy size={16} aria-hidden />{t(isInFile ? "copy-editable" : "duplicate")}
        </a>
      )}
      {!disabled && <Button kind="danger" icon={Trash2} data-remove={saved.name} onClick={() => setDeleting(true)}>{t(single ? "reset" : "delete")}</Button>}
    </>
  );
  const testButton = writable && definition.testable?.(form) && (
    <Button id="test" icon={PlugZap} disabled={testing.busy} onClick={({ currentTarget }) => testing.run(() => test(currentTarget))}>{t(testing.busy ? "testing" : "test")}</Button>
  );
  return (
    <FormContext.Provider value={form}>
      {!single && <a class="resource-back" id="back" href={hrefOf(["settings", page])}><ArrowLeft size={16} aria-hidden />{t(`page-${page}`)}</a>}
      <Page title={title} lead={lead} actions={actions}>
        {isInFile && <Notice tone="accent" id="in-file"><Lock size={14} aria-hidden /> {t("in-file")} {writable && kind === "inbox" && t("in-file-inbox")}</Notice>}
        {isReserved && writable && <Notice tone="accent">{t("operator-only")}</Notice>}
        {saved?.error && <Notice tone="bad" id="not-in-force">{t("not-in-force")}<small lang="en">{reasonText(saved.error)}</small></Notice>}
        {channel?.state === "failing" && channel.last_error && (
          <Notice tone="bad">{t("failing-since", { time: dateTime(channel.last_error.at_s * 1000) })}<small lang="en">{reasonText(channel.last_error.message)}</small></Notice>
        )}
        <Warnings warnings={saved?.warnings ?? []} />
        <div class={definition.Aside ? "resource-form resource-split" : "resource-form"}>
          <Editor title={title} writable={!disabled} browsable dirty={form.dirty} save={save} saveLabel={saved || single ? undefined : t("create")} actions={testButton} error={testing.error} partial={partial && t(partial)}>
            {channel && definition.Status && <definition.Status channel={channel} />}
            {!found && !single && (
              <Card>
                <TextField
                  label={t(kind === "ai" ? "ai-name" : "own-name")} hint={t(kind === "ai" ? "ai-name-hint" : "own-name-hint")}
                  name="name" pointer="/settings/name" required bytes={64} disabled={disabled || !!saved} value={typedName} set={setName}
                />
              </Card>
            )}
            <ShownContext.Provider value={shown}>
              <definition.Fields key={state.writes} />
              <AdvancedSettings fileOnly={definition.fileOnly} />
            </ShownContext.Provider>
          </Editor>
          {definition.Aside && <definition.Aside />}
        </div>
      </Page>
      {result && <TestResult result={result} onClose={() => setResult(undefined)} />}
      {deleting && saved && (
        <Confirm title={t(single ? "ask-reset" : "ask-delete", { name: title })} action={t(single ? "reset" : "delete")} onConfirm={() => remove(saved)} onClose={() => setDeleting(false)}>
          <p>{optional(`deleting-${kind}`) ?? t("deleting-account")}</p>
        </Confirm>
      )}
    </FormContext.Provider>
  );
}

export function ResourcePage(props: ResourceProps): VNode {
  const { kind, name, single, page } = props;
  const { data, error } = useLoad(() => readSurroundings(kind), [kind, name]);
  const found = data?.resources.find((one) => one.kind === kind && (single || one.name === name));
  if (data && (found || name === undefined)) return <Loaded {...props} around={data} found={found} />;
  return <Page title={t(`page-${page}`)}>{data || error ? <Problem error={error ?? new ApiError({ status: 404 })} /> : <Loading />}</Page>;
}
