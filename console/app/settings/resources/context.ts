// What a kind of resource contributes to its pages, and what its fields share.

import type { Signal } from "@preact/signals";
import type { LucideIcon } from "lucide-preact";
import { type ComponentType, createContext } from "preact";
import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import type { Schemas } from "../../api/client";
import type { Surroundings } from "./api";
import type { Draft, Resource } from "./draft";
import { same, type Table } from "./json";

export interface Form extends Surroundings {
  kind: string;
  name: string;
  /** Undefined until it is created. */
  saved?: Resource;
  draft: Draft;
  dirty: boolean;
  disabled: boolean;
  /** Takes note of a newer version that differs only in its secrets. */
  adopt(newer: Resource): void;
  get(pointer: string): unknown;
  set(pointer: string, value: unknown): void;
  change(edit: (draft: Draft) => Draft): void;
}

/** Something that can be added: a kind, or one provider of a kind. */
export interface Variant {
  /** Also names its messages: `variant-ID` and `variant-ID-hint`. */
  id: string;
  kind: string;
  icon: LucideIcon;
  /** The suggested name. */
  name: string;
  start?(around: Surroundings): Draft;
}

export interface Kind {
  Fields: ComponentType;
  /** Shown beside the form. */
  Aside?: ComponentType;
  /** Shown above the form, once the node runs it. */
  Status?: ComponentType<{ channel: Schemas["ChannelRow"] }>;
  /** Keys that only the configuration file can set. */
  fileOnly?: string[];
  /** Whether a test would do more than check the settings. */
  testable?(form: Form): boolean;
  /** What identifies it in a list, besides its name. */
  summary?(settings: Table): string | undefined;
  /** May return settings to save besides those of the draft. */
  beforeSave?(form: Form): Promise<Table | undefined>;
  afterSave?(form: Form): Promise<void>;
  afterDelete?(deleted: Resource): Promise<void>;
}

export const FormContext = createContext<Form | null>(null);

/** The pointers that each component has a control for. "Advanced" shows all the others. */
export const ShownContext = createContext<Signal<Map<object, string[]>> | null>(null);

/** A form as one component sees it. The component adds to `shown` while it renders. */
export type OwnForm = Form & { shown: Set<string> };

export function useForm(): OwnForm {
  const [form, registry, self] = [useContext(FormContext), useContext(ShownContext), useRef(null)];
  const shown = new Set<string>();
  function publish(pointers: string[]): void {
    if (!registry || same(registry.peek().get(self) ?? [], pointers)) return;
    registry.value = new Map([...new Map(registry.peek()).set(self, pointers)].filter(([, own]) => own.length > 0));
  }
  useLayoutEffect(() => publish([...shown]));
  useLayoutEffect(() => () => publish([]), []);
  if (!form) throw new Error("A resource's field must be inside its form");
  return { ...form, shown };
}

/** The props that bind a field to a setting. */
export function placed(form: OwnForm, at: string): { name: string; pointer: string; disabled: boolean } {
  form.shown.add(at);
  return { name: at.slice(1).replaceAll("/", "-"), pointer: `/settings${at}`, disabled: form.disabled };
}
