// The messages of today's page.

import en from "../../../l10n/en/workforce-day.ftl";
import zh from "../../../l10n/zh/workforce-day.ftl";
import { messages } from "../../lib/language";
import { shared } from "../messages";

export const t = messages({ en, zh }, shared);
