// The text of this area.

import en from "../../l10n/en/peak.ftl";
import zh from "../../l10n/zh/peak.ftl";
import { messages } from "../lib/language";
import { terms } from "../ui/names";

export const t = messages({ en, zh }, terms);
