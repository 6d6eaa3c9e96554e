// The messages of the workforce pages' frame and shared parts.

import en from "../../l10n/en/workforce.ftl";
import zh from "../../l10n/zh/workforce.ftl";
import { messages } from "../lib/language";
import { terms } from "../ui/names";

export const shared = messages({ en, zh }, terms);
