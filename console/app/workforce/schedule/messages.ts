// The text of the schedule's pages.

import en from "../../../l10n/en/workforce-schedule.ftl";
import zh from "../../../l10n/zh/workforce-schedule.ftl";
import { messages } from "../../lib/language";
import { shared } from "../messages";

export const t = messages({ en, zh }, shared);
