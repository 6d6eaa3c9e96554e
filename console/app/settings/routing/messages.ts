// Messages of the routing pages.

import en from "../../../l10n/en/routing.ftl";
import zh from "../../../l10n/zh/routing.ftl";
import { messages } from "../../lib/language";
import { t as shared } from "../team/messages";

export const t = messages({ en, zh }, shared);
