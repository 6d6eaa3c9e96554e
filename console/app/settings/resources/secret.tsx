// A write-only secret. The setting holds its name, which the reader never sees.

import { Dices, X } from "lucide-preact";
import type { VNode } from "preact";
import { useContext, useState } from "preact/hooks";
import { IconButton } from "../../ui/button";
import { TextField } from "../form";
import { faultsAt, FormFaults } from "../form/faults";
import { type Form, placed, useForm } from "./context";
import { randomSecret } from "./draft";
import { below, freeName, getAt, keysOf, setAt, textOf, textsIn } from "./json";
import { t } from "./messages";

export interface Secret {
  typed?: string;
  isSaved: boolean;
  /** Where the server reports its faults. */
  pointer: string;
  /** Undefined keeps a saved secret. */
  type(value: string | undefined): void;
}

export function useSecret(form: Form, at: string): Secret {
  const faults = useContext(FormFaults);
  const name = textOf(form.get(at));
  const isSaved = !!name && (form.saved?.source === "file" || !!form.saved?.secrets.includes(name));
  const own = below("/secrets", name ?? "");
  function type(value: string | undefined): void {
    form.change((draft) => {
      const wanted = keysOf(at).join("-").replace(/_files?/g, "").replace(/[^\w-]/g, "").slice(-48);
      const key = textOf(getAt(draft.settings, at)) || freeName(wanted, [...textsIn(draft.settings), ...(form.saved?.secrets ?? [])]);
      const secrets = setAt(draft.secrets, below("", key), value) as Record<string, string>;
      // An entry of a table that the reader has added stays while its secret is retyped.
      const stays = value !== undefined || isSaved || /_files\/[^/]*$/.test(at);
      return { ...draft, secrets, settings: setAt(draft.settings, at, stays ? key : undefined) };
    });
  }
  return { typed: textOf(getAt(form.draft, own)), isSaved, type, pointer: name && faultsAt(faults, own).length > 0 ? own : `/settings${at}` };
}

export const savedText = ({ saved }: Form): string => t(saved?.source === "file" ? "secret-in-file" : "secret-saved");

export interface SecretProps {
  at: string;
  label: string;
  hint?: string;
  required?: boolean;
  /** Offers to generate one of this length. */
  generate?: number;
  rows?: number;
}

export function SecretField({ at, label, hint, required, generate, rows }: SecretProps): VNode {
  const form = useForm();
  const secret = useSecret(form, at);
  const [generated, setGenerated] = useState<string>();
  const isShown = !!secret.typed && secret.typed === generated;
  function make(length: number): void {
    const value = randomSecret(length);
    setGenerated(value);
    secret.type(value);
  }
  return (
    <div class={rows ? "resource-control form-wide" : "resource-control"}>
      <TextField
        {...placed(form, at)} pointer={secret.pointer} label={label} hint={isShown ? t("secret-generated") : hint} rows={rows}
        type={isShown ? "text" : "password"} autocomplete="new-password" required={required && !secret.isSaved}
        placeholder={secret.isSaved ? savedText(form) : undefined} value={secret.typed} set={secret.type}
      />
      {!form.disabled && generate && <IconButton icon={Dices} label={t("generate", { label })} data-generate={at} onClick={() => make(generate)} />}
      {!form.disabled && !required && form.get(at) !== undefined && (
        <IconButton icon={X} label={t("remove-named", { name: label })} data-clear={at} onClick={() => form.set(at, undefined)} />
      )}
    </div>
  );
}
