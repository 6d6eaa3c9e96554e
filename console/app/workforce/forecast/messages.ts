// The messages of the steps Data, Forecast and Staffing.

import en from "../../../l10n/en/workforce-forecast.ftl";
import zh from "../../../l10n/zh/workforce-forecast.ftl";
import { messages } from "../../lib/language";
import { shared } from "../messages";

export const t = messages({ en, zh }, shared);
