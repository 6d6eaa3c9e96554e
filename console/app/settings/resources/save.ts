// Saves a resource. Somebody else's change to other fields is kept; a change to the same fields is reported first.

import { ApiError } from "../../api/client";
import { visibleName } from "../../lib/text";
import { Refusal } from "../form";
import { putResource, readResource } from "./api";
import type { Form } from "./context";
import { type Draft, requestOf, type Resource } from "./draft";
import { merge, tableOf } from "./json";
import { t } from "./messages";

type Saving = Pick<Form, "kind" | "name" | "saved" | "draft" | "schema">;

const isOvertaken = (error: unknown): boolean => error instanceof ApiError && error.problem.status === 412;

/** Before a refusal, `rebase` gets what is saved now and the draft on top of it, so that saving again overwrites. */
export async function saveResource({ kind, name, saved, draft, schema }: Saving, rebase: (saved: Resource | undefined, draft: Draft) => void): Promise<Resource> {
  try {
    return await putResource(kind, name, requestOf(draft, schema, saved), saved?.etag);
  } catch (error) {
    if (!saved && (isOvertaken(error) || (error instanceof ApiError && error.slug === "declared-in-file"))) {
      throw new Refusal(() => t("name-taken", { name: visibleName(name) }));
    }
    if (!saved || !isOvertaken(error)) throw error;
  }
  const now = await readResource(kind, name);
  if (!now) {
    rebase(undefined, draft);
    throw new Refusal(() => t("conflict-removed"));
  }
  const { value, conflicts } = merge(saved.settings, draft.settings, now.settings);
  const merged = { ...draft, settings: tableOf(value) };
  const faults = conflicts.map((at) => ({ field: `/settings${at}`, problem: t("conflict-field") }));
  // Saved files cannot be compared, so one that was edited here may have been changed there too.
  faults.push(...Object.keys(draft.documents).map((file) => ({ field: `/files/${file}`, problem: t("conflict-file") })));
  if (faults.length === 0) return putResource(kind, name, requestOf(merged, schema, now), now.etag);
  rebase(now, merged);
  throw new Refusal(() => t("conflict"), faults);
}
