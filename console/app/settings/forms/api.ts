// Requests of the form editor, and the definition that it and the preview work on.

import { ok, type Schemas } from "../../api/client";
import { inTenant, staff } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import type { Form } from "../resources/context";
import { getAt, textOf } from "../resources/json";
import { pointerOf } from "../form";
import { classesToAdd, type Definition } from "./definition";

export const fileOf = (form: Form): string => textOf(form.get("/file")) ?? "form.toml";
/** Undefined until something is changed. */
export const editedOf = (form: Form): Definition | undefined => form.draft.documents[fileOf(form)] as Definition | undefined;

export async function readTemplate(name: string): Promise<Definition> {
  const { templates } = await ok(staff.GET("/v1/tenants/{tenant}/form-templates", { params: { path: inTenant() } }));
  return (templates.find((one) => one.name === name)?.definition ?? {}) as Definition;
}

/** Without findings about the classes that saving will add. */
export async function previewForm(form: Form, body: Schemas["PreviewForm"]): Promise<Schemas["FormPreview"]> {
  const preview = await ok(staff.POST("/v1/tenants/{tenant}/form-preview", { params: { path: inTenant() }, body }));
  const edited = editedOf(form) ?? {};
  const isAdded = (field: string): boolean => field.endsWith(".class") && classesToAdd(edited, form.policy).some(({ name }) => name === getAt(edited, pointerOf(field)));
  return { ...preview, findings: preview.findings.filter(({ field }) => !isAdded(field)) };
}

/** The edited definition, or else the saved one. */
export function useDefinition(form: Form): { definition?: Definition; error?: unknown } {
  const { saved } = form;
  async function read(): Promise<Definition> {
    if (!saved) return {};
    return (await ok(staff.GET("/v1/tenants/{tenant}/forms/{name}", { params: { path: inTenant({ name: saved.name }) } }))).definition as Definition;
  }
  const { data, error } = useLoad(read, [saved?.etag]);
  return { definition: editedOf(form) ?? data, error };
}
