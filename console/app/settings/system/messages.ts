// Messages of the system pages.

import en from "../../../l10n/en/system.ftl";
import zh from "../../../l10n/zh/system.ftl";
import { messages } from "../../lib/language";
import { t as shared } from "../team/messages";

export const t = messages({ en, zh }, shared);
