// Why a request failed, in a folder's own words where it has them.

import { ApiError } from "../../api/client";
import type { Messages } from "../../lib/language";

export const reasonIn = (t: Messages) => (error: unknown): string => {
  const names = error instanceof ApiError ? [error.slug, error.problem.status] : [];
  return t(names.map((name) => `failure-${name}`).find(t.has) ?? "failure-other");
};
