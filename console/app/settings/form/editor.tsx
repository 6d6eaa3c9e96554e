// A form with a save bar, and its sections.

import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { submitted, useAction } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { Notice, toast } from "../../ui/feedback";
import { Failure, faultsOf, FormFaults } from "./faults";
import { useUnsaved } from "./guard";
import { t } from "./messages";
import "./form.css";

export interface EditorProps {
  /** The form's name for screen readers. */
  title: string;
  writable?: boolean;
  /** The form stays as typed until this succeeds. Faults of a `Refusal` or of the server also appear at the field with that `pointer`. */
  save(): Promise<unknown>;
  /** Called after saving and by Cancel. Without it the form stays open and has no Cancel. */
  close?(): void;
  /** Without it, any input counts as an unsaved change. */
  dirty?: boolean;
  saveLabel?: string;
  /** Further buttons in the save bar. */
  actions?: ComponentChildren;
  /** A failure of one of those buttons. */
  error?: unknown;
  /** What a save has changed so far. Shown if it fails. */
  partial?: string;
  /** The controls stay enabled for reading; each disables itself. */
  browsable?: boolean;
  children: ComponentChildren;
}

function reveal(field: Element): void {
  for (let box = field.closest("details"); box; box = box.parentElement?.closest("details") ?? null) box.open = true;
}

export function Editor({ title, writable = true, save, close, dirty, saveLabel, actions, error: other, partial, browsable, children }: EditorProps): VNode {
  const action = useAction();
  const form = useRef<HTMLFormElement>(null);
  const [touched, setTouched] = useState(false);
  const unsaved = writable && (dirty ?? touched);
  const error = other ?? action.error;
  // New faults redraw the fields. Between a checkbox's `input` and `change` events, that would undo the click.
  const faults = useMemo(() => faultsOf(error), [error]);
  useUnsaved(unsaved);
  useLayoutEffect(() => {
    if (close && !form.current?.contains(document.activeElement)) form.current?.querySelector<HTMLElement>("input:enabled, select:enabled")?.focus({ preventScroll: true });
  }, []);
  useEffect(() => {
    const field = error ? form.current?.querySelector<HTMLElement>("[aria-invalid=true]") : null;
    if (!field) return;
    reveal(field);
    field.focus({ preventScroll: true });
    field.scrollIntoView({ block: "center" });
  }, [error]);
  async function submit(): Promise<void> {
    await save();
    setTouched(false);
    toast(t("saved"), "good");
    close?.();
  }
  return (
    <form
      id="editor" class="form-editor stack" ref={form} aria-label={title} aria-busy={action.busy}
      onSubmit={submitted(() => writable && !action.busy && action.run(submit))}
      onInput={() => setTouched(true)} onChange={() => setTouched(true)}
      onInvalidCapture={(event) => event.target instanceof Element && reveal(event.target)}
    >
      <FormFaults.Provider value={faults}>
        <fieldset class="form-plain stack" disabled={!writable && !browsable}>{children}</fieldset>
      </FormFaults.Provider>
      {(writable || close || actions) && (
        <div class="form-bar">
          <Failure error={error} />
          {!!action.error && partial && <Notice id="partly-saved">{partial}</Notice>}
          <div class="row">
            <span class="hint grow" role="status">{unsaved && t("unsaved")}</span>
            {actions}
            {close && <Button id="cancel" onClick={close}>{writable ? t("cancel") : t("close")}</Button>}
            {writable && <Button id="save" type="submit" kind="primary" disabled={action.busy}>{saveLabel ?? t("save")}</Button>}
          </div>
        </div>
      )}
    </form>
  );
}

/** A titled card of a form. */
export function Section({ title, lead, id, children }: { title: string; lead?: ComponentChildren; id?: string; children: ComponentChildren }): VNode {
  return (
    <section class="card stack" id={id}>
      <header class="heading"><h2>{title}</h2>{lead && <p class="hint">{lead}</p>}</header>
      {children}
    </section>
  );
}

/** A card that is closed until the reader asks for it, or one of its fields is wrong. */
export function Advanced({ title, lead, id, children }: { title?: string; lead?: string; id?: string; children: ComponentChildren }): VNode {
  return (
    <details class="card form-advanced" id={id}>
      <summary>{title ?? t("advanced")}</summary>
      <div class="stack">{lead && <p class="hint">{lead}</p>}{children}</div>
    </details>
  );
}
