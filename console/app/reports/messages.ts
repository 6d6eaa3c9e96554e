// The text of this area.

import en from "../../l10n/en/reports.ftl";
import zh from "../../l10n/zh/reports.ftl";
import { messages } from "../lib/language";
import { terms } from "../ui/names";

export const t = messages({ en, zh }, terms);

/** A response time has the same label by the clock and in opening hours. */
export const metricLabel = (name: string): string => t(`metric-${name.replace("_open_p", "_p")}`);
