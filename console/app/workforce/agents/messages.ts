// The messages about agents' shifts and requests.

import en from "../../../l10n/en/workforce-agents.ftl";
import zh from "../../../l10n/zh/workforce-agents.ftl";
import { messages } from "../../lib/language";
import { shared } from "../messages";

export const t = messages({ en, zh }, shared);
