// The messages of the adherence page.

import en from "../../../l10n/en/workforce-adherence.ftl";
import zh from "../../../l10n/zh/workforce-adherence.ftl";
import { messages } from "../../lib/language";
import { shared } from "../messages";

export const t = messages({ en, zh }, shared);

/** Such as 7 h 5 min. */
export function length(ms: number): string {
  const all = Math.round(ms / 60_000);
  if (ms > 0 && all === 0) return t("under-a-minute");
  const [h, min] = [Math.floor(all / 60), all % 60];
  return h && min ? t("hours-minutes", { h, min }) : h ? t("in-hours", { n: h }) : t("minutes", { min });
}
