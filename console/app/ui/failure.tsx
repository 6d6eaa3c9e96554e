// Why an operation failed. Those of the workforce and of campaigns explain themselves in the reader's language.

import type { VNode } from "preact";
import { ApiError } from "../api/client";
import { language } from "../lib/language";
import { visible } from "../lib/text";
import { Problem } from "./feedback";

const EXPLAINED_BY_PAGE = [401, 403, 421, 429, 500];

/** Shows nothing without an error. */
export function Failure({ error }: { error?: unknown }): VNode | null {
  const { detail, status = 0 } = error instanceof ApiError ? error.problem : {};
  // What the node refuses before the operation runs is in English.
  const isReadable = detail && (language.value === "en" || /\p{Script=Han}/u.test(detail));
  if (!isReadable || EXPLAINED_BY_PAGE.includes(status)) return <Problem error={error} />;
  return <div class="problem notice bad" role="alert">{visible(detail)}</div>;
}
